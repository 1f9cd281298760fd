import HTTP2
import NIOCore
import TLS

/// The load of an ``HTTPServer`` at a moment.
public struct HTTPServerLoad: Sendable, Hashable {
    /// Open connections.
    public var connections = 0
    /// Open HTTP/2 streams.
    public var streams = 0
    /// Bytes of request bodies that are not answered yet, and of headers beyond the connections' own memory. Includes those that
    /// handlers hold after their client has left.
    public var bufferedBytes = 0
    /// Bytes of HTTP/2 answers that are not in frames yet.
    public var unsentBytes = 0
    /// Bytes that wait for sockets.
    public var outputBytes = 0

    /// Creates a load of zero.
    public init() {}

    /// Adds the load of one connection.
    mutating func add(_ connection: ServerConnection) {
        connections += 1
        if let session = connection.session {
            streams += session.openStreams
            unsentBytes += session.unsentBodyBytes
        }
        outputBytes += connection.plainOutput.readableBytes + (connection.tls?.outputBytes ?? 0)
        outputBytes += (try? connection.context?.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
    }

    static func += (left: inout HTTPServerLoad, right: HTTPServerLoad) {
        left.connections += right.connections
        left.streams += right.streams
        left.bufferedBytes += right.bufferedBytes
        left.unsentBytes += right.unsentBytes
        left.outputBytes += right.outputBytes
    }
}
