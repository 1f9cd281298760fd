import AWSWire
import EventModel
import IAM
import SansIO

/// Reads the fields of a request, with the constraints of IAM's service model.
extension IAMRequest {
    private static let namePattern: TextPattern = TextPattern(#"[\w+=,.@-]+"#) {
        $0.utf8.allSatisfy { TextPattern.isNameByte($0) || "+=,@".utf8.contains($0) }
    }
    private static let pathPattern: TextPattern = TextPattern(#"(/)|(/[\u0021-\u007E]+/)"#) {
        $0.hasPrefix("/") && $0.hasSuffix("/") && $0 != "//" && $0.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
    }

    func has(_ field: String) -> Bool { call.input[field] != nil }

    func read<Value>(_ body: (inout ConstraintChecker) -> Value) throws(IAMError) -> Value {
        var checker = ConstraintChecker(call.input)
        let value = body(&checker)
        do { try checker.finish() } catch { throw IAMError(.validation, error.message) }
        return value
    }

    func text(_ field: String, _ length: ClosedRange<Int> = 1...131_072, _ pattern: TextPattern? = nil) throws(IAMError)
        -> String
    {
        try read { $0.string(field, required: true, length: length, pattern: pattern) } ?? ""
    }

    func name(_ field: String, atMost length: Int = 128) throws(IAMError) -> String {
        try text(field, 1...length, Self.namePattern)
    }

    func path(_ field: String = "Path") throws(IAMError) -> String? {
        try read { $0.string(field, length: 1...512, pattern: Self.pathPattern) }
    }

    func pathPrefix() throws(IAMError) -> String { try read { $0.string("PathPrefix", length: 1...512) } ?? "/" }

    func description() throws(IAMError) -> String? { try read { $0.string("Description", length: 0...1_000) } }

    func arn(_ field: String) throws(IAMError) -> String {
        let text = try text(field, 20...2_048)
        guard ARN(text)?.service == "iam", text.utf8.allSatisfy({ $0 < 0x7F }) else {
            throw IAMError(.invalidInput, "ARN \(text) is not valid.")
        }
        return text
    }

    func tags() throws(IAMError) -> [Tag] {
        let list = try read {
            TagList(
                &$0,
                required: operation.hasPrefix("Tag"),
                tooMany: .validation("An entity can have up to 50 tags.")
            )
        }
        do { return try list.checked() } catch { throw IAMError(.invalidInput, error.message) }
    }

    func tagKeys() throws(IAMError) -> [String] {
        try read { $0.strings("TagKeys", required: true, length: 0...50, element: 1...128) } ?? []
    }

    func page() throws(IAMError) -> MarkerPage {
        let (limit, marker) = try read {
            ($0.integer("MaxItems", range: 1...1_000), $0.string("Marker", length: 1...2_048))
        }
        guard let marker else { return MarkerPage(limit: limit ?? 100, after: "") }
        guard let after = Hexadecimal.bytes(marker).flatMap({ String(validating: $0, as: UTF8.self) }) else {
            throw IAMError(.invalidInput, "Invalid Marker.")
        }
        return MarkerPage(limit: limit ?? 100, after: after)
    }
}

/// A page of a list. Its marker is the sort key of the last item, so changes between two pages skip nothing.
struct MarkerPage {
    let limit: Int
    let after: String

    /// The items of the page, and the response's paging fields.
    func cut<Item>(_ items: [Item], by key: (Item) -> String) -> (items: [Item], response: JSONObject) {
        let rest = items.indices.map { (key: key(items[$0]), index: $0) }.filter { $0.key > after }.sorted {
            $0.key < $1.key
        }
        return (
            rest.prefix(limit).map { items[$0.index] },
            Self.response(continuingAfter: rest.count > limit ? rest[limit - 1].key : nil)
        )
    }

    func list<Item>(_ field: String, _ items: [Item], by key: (Item) -> String, show: (Item) -> JSONValue) -> JSONObject
    {
        var page = cut(items, by: key)
        page.response[field] = .array(page.items.map(show))
        return page.response
    }

    static func response(continuingAfter key: String?) -> JSONObject {
        key.map { ["IsTruncated": true, "Marker": .string(Hexadecimal.text($0.utf8))] } ?? ["IsTruncated": false]
    }
}
