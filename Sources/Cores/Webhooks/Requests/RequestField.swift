import EventModel
import EventTransform
import SansIO

/// A value in a request: a header, written as its name, or a field of the JSON body, written as `$.a.b` or `$.a['b.c']`.
enum RequestField: Equatable, CustomStringConvertible {
    case header(String)
    case body([String])

    init?(_ text: String) {
        guard text.hasPrefix("$") else {
            guard HTTPField.isName(text) else { return nil }
            self = .header(text.lowercased())
            return
        }
        if text.utf8.contains(UInt8(ascii: "[")) {
            guard let names: [String] = Self.names(inBracketed: text) else { return nil }
            self = .body(names)
            return
        }
        let names = text.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        guard names.count > 1, names[0] == "$", !names.contains(""), !text.contains(where: "[]*".contains) else {
            return nil
        }
        self = .body(Array(names.dropFirst()))
    }

    /// Nil unless the text is a path that selects only fields.
    private static func names(inBracketed text: String) -> [String]? {
        let path: InputPath
        do { path = try InputPath(text) } catch { return nil }
        var names: [String] = []
        for step in path.steps {
            guard case .name(let name) = step else { return nil }
            names.append(String(decoding: name, as: UTF8.self))
        }
        return names
    }

    /// Nil unless the value is a number or a string that is not empty.
    func value(in request: HTTPRequest, json: [UInt8]) throws(WebhookRefusal) -> String? {
        switch self {
        case .header(let name): request.webhookHeader(name)
        case .body(let path): try Self.token(at: path, in: json).map { JSONStrings.text(json, $0) }
        }
    }

    /// The same value as bytes. Nothing in it is repaired, so that different ids stay different.
    func identifier(in request: HTTPRequest, json: [UInt8]) throws(WebhookRefusal) -> [UInt8]? {
        switch self {
        case .header(let name): request.webhookField(name)?.bytes
        case .body(let path): try Self.token(at: path, in: json).map { JSONReader(json).identifier($0) }
        }
    }

    private static func token(at path: [String], in json: [UInt8]) throws(WebhookRefusal) -> JSONToken? {
        var reader = JSONReader(json)
        let token: JSONToken?
        do { token = try reader.seek(path) } catch { throw WebhookRefusal(error) }
        guard let token, token.kind == .string || token.kind == .number, !token.range.isEmpty else { return nil }
        return token
    }

    var description: String {
        switch self {
        case .header(let name): "header \(name)"
        case .body(let path): "field $.\(path.joined(separator: "."))"
        }
    }
}

extension HTTPRequest {
    /// A header that is not empty. Svix sends the headers of Standard Webhooks under its own name.
    fileprivate func webhookField(_ name: String) -> HTTPField? {
        if let field = headers.first(where: { TextKey($0.name) == TextKey(name) }) {
            return field.value.isEmpty ? nil : field
        }
        return name.hasPrefix("webhook-") ? webhookField("svix-\(name.dropFirst("webhook-".count))") : nil
    }

    func webhookHeader(_ name: String) -> String? { webhookField(name)?.value }
}
