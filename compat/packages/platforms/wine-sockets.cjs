// Disables TCP keep-alive, with which a socket cannot connect under wine 8. Windows itself does not have this bug.
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0
