import SansIO
import StorePorts

/// Why the control plane does not do something, with the status for an operator's request.
package struct TrustRefusal: Error, Equatable, CustomStringConvertible {
    package let text: String
    package let status: Int

    /// The operation would cause a loss or an outage, which the text describes, and must be confirmed.
    package static let unconfirmedStatus: Int = 428

    package init(_ text: String, status: Int = 409) {
        self.text = text
        self.status = status
    }

    /// A failure of the store may pass. Any other error is final.
    package init(of error: any Error) {
        self = error as? TrustRefusal ?? TrustRefusal("\(error)", status: error is StoreError ? 503 : 409)
    }

    /// A failure after which the request may succeed later.
    package static func unavailable(_ text: String) -> TrustRefusal { TrustRefusal(text, status: 503) }

    package var isTemporary: Bool { status == 503 }
    package var description: String { text }

    /// What a peer gets.
    package var response: HTTPResponse { .plain(isTemporary ? 503 : JoinRequest.refusedStatus, text) }
}

extension HTTPResponse {
    static func plain(_ status: Int, _ text: String) -> HTTPResponse {
        let type: HTTPField = HTTPField("content-type", "text/plain; charset=utf-8")
        return HTTPResponse(status: status, headers: [type], body: Array(text.utf8))
    }
}

extension [UInt8] {
    /// The text in a peer's response as one line.
    func line(limit: Int = 512) -> String {
        String(decoding: prefix(limit), as: UTF8.self).split(whereSeparator: \.isNewline).joined(separator: " ")
    }
}

extension StorePort {
    /// Stores changes. Without any, it completes at once.
    ///
    /// A full disk takes them. They are small, only operators and nodes cause them, and access must be revocable at any time.
    func keep(_ changes: [ConfigurationChange], completion: @escaping ((any Error)?) -> Void) {
        guard !changes.isEmpty else { return completion(nil) }
        configure(changes.usingReserve) { result in
            if case .failure(let error) = result { completion(error) } else { completion(nil) }
        }
    }

    /// Reads the rows with several prefixes.
    func rows(
        below prefixes: ArraySlice<String>,
        completion: @escaping (Result<[ConfigurationEntry], StoreError>) -> Void
    ) {
        guard let prefix = prefixes.first else { return completion(.success([])) }
        configuration(prefix: prefix, within: .nodeWithoutLimit) { [self] result in
            guard case .success(let first) = result else { return completion(result) }
            rows(below: prefixes.dropFirst()) { completion($0.map { first + $0 }) }
        }
    }
}
