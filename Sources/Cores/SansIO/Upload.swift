/// The sizes of requests that carry files.
package enum Upload {
    /// Lambda's limit for a request with a zip of 50 MB in base64.
    package static let maximumBytes: Int = 70_167_211
    /// The room of one client, standby or gateway: two of the largest uploads with their headers.
    package static let bufferBytes: Int = 2 * (maximumBytes + (1 << 20))
    /// Copying more than this would hold up an event loop.
    package static let largeBytes: Int = 4 << 20
}

/// Requests whose bodies may exceed the ordinary limit of a listener.
package struct UploadRoute: Hashable, Sendable {
    /// CreateFunction and UpdateFunctionCode.
    package static let functionCode: [UploadRoute] = [
        UploadRoute("POST", "/2015-03-31/functions"), UploadRoute("PUT", "/2015-03-31/functions/*/code"),
    ]

    private let method: String
    private let segments: [Substring]

    /// In `path`, `*` stands for one segment.
    package init(_ method: String, _ path: String) {
        self.method = method
        segments = path.split(separator: "/")
    }

    fileprivate func matches(_ method: String, _ target: String) -> Bool {
        method == self.method && segments.elementsEqual(target.split(separator: "/")) { $0 == "*" || $0 == $1 }
    }
}

extension [UploadRoute] {
    package func match(_ method: String, _ target: String) -> Bool { contains { $0.matches(method, target) } }
}

extension HTTPRequest {
    package var isCodeUpload: Bool { UploadRoute.functionCode.match(method, target) }

    /// The size of a large upload, which has a memory budget of its own; 0 for any other request.
    package var largeUploadBytes: Int { body.count > Upload.largeBytes && isCodeUpload ? body.count : 0 }
}
