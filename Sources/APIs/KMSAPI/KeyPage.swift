import AWSWire
import EventModel
import SansIO

/// A page of a KMS list. The marker is the last name of the page before, in hexadecimal.
struct KeyPage {
    private let limit: Int
    private let after: [UInt8]

    init(_ call: APICall, defaultLimit: Int) throws(AWSError) {
        var input = ConstraintChecker(call.input)
        let limit = input.integer("Limit", range: 1...1_000)
        let marker = input.string("Marker", length: 1...1_024)
        try input.finish()
        guard let after = marker == nil ? [] : Hexadecimal.bytes(marker ?? "") else {
            throw AWSError(.invalidMarker, "The marker was not issued by this service.")
        }
        self.limit = limit ?? defaultLimit
        self.after = after
    }

    /// The response for names in byte order.
    func output(_ field: String, _ names: [String], item: (String) -> JSONValue?) -> JSONObject {
        let start = names.orderedIndex { !after.lexicographicallyPrecedes($0.utf8) }
        let page = names[start...].prefix(limit)
        let isTruncated = page.endIndex < names.endIndex
        var output: JSONObject = [field: .array(page.compactMap(item)), "Truncated": .bool(isTruncated)]
        if isTruncated { output.put("NextMarker", page.last.map(Page.token)) }
        return output
    }
}
