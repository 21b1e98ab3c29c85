class OdradekError(Exception):
    """Base class of the errors of this package."""


class StartError(OdradekError):
    """Node is missing, or the broker has refused to start."""


class ControlError(OdradekError):
    """The broker has refused a request for its controls, or cannot be reached."""


class WaitTimeout(ControlError, TimeoutError):
    """A wait has reached its time limit."""


class ServiceError(OdradekError):
    """A declared service has crashed during a test, or a strict test may affect the next."""
