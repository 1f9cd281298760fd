import EventModel
import SansIO
import StackCalls

/// The fields with which an operation continues a list.
package struct Paging: Sendable {
    package var input: String
    package var output: String

    package init(input: String, output: String) {
        self.input = input
        self.output = output
    }

    package static let nextToken: Paging = Paging(input: "NextToken", output: "NextToken")
    /// Of Logs.
    package static let lowercaseToken: Paging = Paging(input: "nextToken", output: "nextToken")
    /// Of IAM.
    package static let marker: Paging = Paging(input: "Marker", output: "Marker")
    /// Of Lambda and KMS.
    package static let nextMarker: Paging = Paging(input: "Marker", output: "NextMarker")
}

extension AWSCaller {
    package func perform(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) {
        _ = try call(service, operation, input)
    }

    /// Nil if the resource does not exist.
    @discardableResult
    package func callIfPresent(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure)
        -> JSONObject?
    {
        do throws(CallFailure) {
            return try call(service, operation, input)
        } catch {
            guard error.kind == .missing else { throw error }
            return nil
        }
    }

    /// The elements of the field `items` on all pages. `maximumBytes` ends a list that a faulty server continues for ever.
    package func list(
        _ service: StackService,
        _ operation: String,
        _ input: JSONObject = [:],
        items: String,
        paging: Paging = .nextToken,
        maximumBytes: Int = 256 << 20
    ) throws(CallFailure) -> [JSONValue] {
        var request: JSONObject = input
        var found: [JSONValue] = []
        var tokens: Set<TextKey> = []
        var bytes: Int = 0
        while true {
            let page: JSONObject = try call(service, operation, request)
            found += page[items]?.array ?? []
            guard let token = page[paging.output]?.string, !token.isEmpty else { return found }
            guard tokens.insert(TextKey(token)).inserted else {
                throw CallFailure(.uncertain, "\(operation) returns the same page again.")
            }
            // An empty page costs a call.
            bytes += max(JSONValue.object(page).bytes.count, 4_096)
            guard bytes <= maximumBytes else {
                throw CallFailure(.refused, "\(operation) has not ended after \(tokens.count) pages.")
            }
            request[paging.input] = .string(token)
        }
    }
}
