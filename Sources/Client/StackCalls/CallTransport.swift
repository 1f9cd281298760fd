import SansIO

/// Signs and sends the requests of stacks.
package protocol CallTransport: AnyObject {
    /// The URL of a service, without a trailing slash.
    func endpoint(of service: StackService) -> String

    /// Waits for the whole response, whatever its status.
    func send(_ request: HTTPClientRequest, to service: StackService) throws(CallFailure) -> HTTPResponse
}

/// The time of a command that blocks.
package protocol BlockingClock: AnyObject {
    /// The time since an arbitrary start. It never goes back.
    var elapsed: Duration { get }

    func pause(for duration: Duration)
}
