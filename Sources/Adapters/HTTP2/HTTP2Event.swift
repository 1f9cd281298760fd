import SansIO

/// What a session reports about its streams.
public enum HTTP2Event {
    /// A whole request (server).
    case request(stream: Int32, HTTPRequest)
    /// A whole response (client). `context` is the object that the request was submitted with.
    case response(stream: Int32, HTTPResponse, context: AnyObject?)
    /// The header of a request whose body comes in parts (server); see ``HTTP2Session/takesInParts``.
    case requestHead(stream: Int32, HTTPRequest)
    /// The header of a response whose body comes in parts (client). Also announces a success whose fields are ignored, if a body
    /// follows; the whole response then comes as usual.
    case responseHead(stream: Int32, HTTPResponse, context: AnyObject?)
    /// A part of a body that comes in parts. `context` is the object that is attached to the stream, if there is one.
    case bodyPart(stream: Int32, [UInt8], context: AnyObject?)
    /// The end of a body that comes in parts.
    case bodyEnd(stream: Int32, context: AnyObject?)
    /// Every byte that was given for a body that is sent in parts is in a frame now.
    case drained(stream: Int32, context: AnyObject?)
    /// A stream ended before its exchange was complete: one side reset it, or the connection is going away. A stream with a
    /// body in parts always ends with this event. `context` is the object that was attached to the stream.
    case closed(stream: Int32, code: UInt32, context: AnyObject?)
    /// A response exceeded a limit, so its stream was reset (client). Comes instead of ``closed(stream:code:context:)``. The
    /// status is 0 when the header had not come.
    case overLimit(stream: Int32, HTTP2Limit, status: Int, context: AnyObject?)
    /// The other side accepts no further streams; those above `lastStream` were not processed.
    case goingAway(lastStream: Int32, code: UInt32)
}

/// Why a session cannot go on. It may still have a GOAWAY frame to send.
public enum HTTP2SessionError: Error, Hashable, Sendable {
    /// The other side broke the protocol; the number is the error code of RFC 9113 §7, or nghttp2's own if negative.
    case protocolViolation(code: Int32)
    /// A budget of ``HTTP2Settings`` is used up.
    case limitExceeded(HTTP2Limit)
}

/// The limits of a session that end the connection or a stream, for counters and logs.
public enum HTTP2Limit: String, Hashable, Sendable, CaseIterable {
    /// ``HTTP2Settings/resetsReceived``
    case resetsReceived
    /// ``HTTP2Settings/resetsSent``
    case resetsSent
    /// ``HTTP2Settings/pings``
    case pings
    /// ``HTTP2Settings/settingsFrames``
    case settingsFrames
    /// ``HTTP2Settings/emptyFrames``
    case emptyFrames
    /// ``HTTP2Settings/continuationFrames``
    case continuationFrames
    /// ``HTTP2Settings/windowUpdates``
    case windowUpdates
    /// ``HTTP2Settings/otherFrames``
    case otherFrames
    /// ``HTTP2Settings/lateDataFrames``
    case lateDataFrames
    /// ``HTTP2Settings/smallFrames``
    case smallFrames
    /// ``HTTP2Settings/maximumHeaderListBytes`` or ``HTTP2Settings/maximumHeaderCount``; ends the stream.
    case headers
    /// ``HTTP2Settings/maximumBodyBytes``; ends the stream.
    case body
    /// ``HTTP2Settings/maximumBufferedBytes``; ends the stream.
    case bufferedBytes
    /// The limit that the session shares with other connections (``ByteBudget``); ends the stream.
    case sharedBytes
    /// ``HTTP2Settings/maximumUnsentBytes``; refuses the stream.
    case unsentBytes
}
