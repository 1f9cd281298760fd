import SansIO

/// Requests that a service takes in a protocol other than those of AWS, such as CloudEvents.
package struct CustomRoute {
    /// Authenticates and runs a request, and responds exactly once.
    package typealias Handler = (APIFront, HTTPRequest, any HTTPReply, _ requestID: String) -> Void
    /// The response to a request that fails before it reaches the service.
    package typealias Refusal = (AWSError, _ requestID: String) -> HTTPResponse

    let matches: (HTTPRequest) -> Bool
    let handle: Handler
    let refusal: Refusal

    package init(matches: @escaping (HTTPRequest) -> Bool, handle: @escaping Handler, refusal: @escaping Refusal) {
        self.matches = matches
        self.handle = handle
        self.refusal = refusal
    }
}
