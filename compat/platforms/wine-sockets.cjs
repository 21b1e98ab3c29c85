// Under wine 8 a socket with keep-alive cannot connect, so fetch and kafkajs reach no server. Windows has no such fault.
process.binding('tcp_wrap').TCP.prototype.setKeepAlive = () => 0
