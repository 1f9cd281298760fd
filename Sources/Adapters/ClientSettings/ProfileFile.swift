import Foundation
import TextFiles

/// `~/.aws/config` or `~/.aws/credentials`, parsed as botocore does (spec: control §17.8). A line that is not understood is an
/// error: skipping it could put one profile's key into another.
package struct ProfileFile {
    package typealias Values = [String: String]

    package struct AccessKey {
        package var id: String
        package var secret: String
        package var sessionToken: String?

        /// Nil unless the section has both parts, each on one line.
        package init?(_ values: Values?) {
            id = values?["aws_access_key_id"] ?? ""
            secret = values?["aws_secret_access_key"] ?? ""
            let token = values?["aws_security_token"] ?? values?["aws_session_token"] ?? ""
            sessionToken = token.isEmpty ? nil : token
            guard !id.isEmpty, !secret.isEmpty, !(id + secret + token).contains("\n") else { return nil }
        }
    }

    /// All sections inherit the values of this one.
    private static let defaults: String = "DEFAULT"

    private var sections: [String: Values] = [:]
    private var order: [String] = []

    /// Parses a text whose lines end with line feeds. An error never quotes it.
    ///
    /// With `isLenient`, the last of repeated sections or keys wins, and stray lines that cannot be a section header are ignored.
    package init(_ text: String, isLenient: Bool = false) throws(TextFile.Failure) {
        var last: (key: String, indent: Int)?
        for (index, raw) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
            let failure = { (problem: String) in TextFile.Failure(description: "line \(index + 1) \(problem)") }
            let line = Self.trimmed(raw)
            guard let first = line.first, first != "#", first != ";" else { continue }
            let indent = raw.prefix(while: \.isWhitespace).count
            if let section = order.last, let last, indent > last.indent {
                sections[section]?[last.key]?.append("\n\(line)")
            } else if first == "[", let end = line.dropFirst(2).lastIndex(of: "]") {
                let name = String(line[..<end].dropFirst())
                guard isLenient || sections[name] == nil || name == Self.defaults else {
                    throw failure("repeats a section")
                }
                sections[name] = sections[name] ?? [:]
                order.append(name)
                last = nil
            } else {
                let isStray = order.isEmpty || !line.contains { "[]=:".contains($0) }
                if isLenient, isStray { continue }
                guard let section = order.last else { throw failure("comes before the first [section]") }
                guard let mark = line.firstIndex(where: { $0 == "=" || $0 == ":" }), mark != line.startIndex else {
                    throw failure("is neither a [section] nor key = value")
                }
                let key = Self.trimmed(line[..<mark]).lowercased()
                guard isLenient || sections[section]?[key] == nil else { throw failure("repeats a key of its section") }
                sections[section]?[key] = Self.trimmed(line[mark...].dropFirst())
                last = (key, indent)
            }
        }
    }

    /// The section with exactly this name, which is how the credentials file names a profile.
    package func section(_ name: String) -> Values? {
        name == Self.defaults ? nil : sections[name]?.merging(sections[Self.defaults] ?? [:]) { own, _ in own }
    }

    /// A profile of the config file.
    func profile(_ name: String) -> Values? {
        order.last { Self.words($0) == ["profile", name] || (name == "default" && $0 == name) }.flatMap(section)
    }

    /// The `endpoint_url` that is nested under a service in the section `[services NAME]`.
    func endpoint(of service: String, inServices name: String) -> String? {
        let nested = order.last { Self.words($0) == ["services", name] }.flatMap(section)?[service] ?? ""
        let pairs = nested.split(separator: "\n").map { $0.split(separator: "=", maxSplits: 1).map(Self.trimmed) }
        return pairs.last { $0.count == 2 && $0[0] == "endpoint_url" }?[1]
    }

    private static func trimmed(_ text: Substring) -> String { text.trimmingCharacters(in: .whitespacesAndNewlines) }

    /// Splits a text as botocore does, with Python's `shlex.split`; empty if it ends inside quotes or after a backslash.
    static func words(_ text: String) -> [String] {
        var words: [String] = []
        // Nil between words. Quotes begin a word, even an empty one.
        var word: String?
        var quote: Unicode.Scalar?
        var rest: Substring.UnicodeScalarView = text.unicodeScalars[...]
        while let scalar: Unicode.Scalar = rest.popFirst() {
            if quote == nil, " \t\r\n".unicodeScalars.contains(scalar) {
                if let word { words.append(word) }
                word = nil
                continue
            }
            word = word ?? ""
            if scalar == quote {
                quote = nil
            } else if quote == nil, scalar == "\"" || scalar == "'" {
                quote = scalar
            } else if scalar == "\\", quote != "'" {
                guard let next: Unicode.Scalar = rest.popFirst() else { return [] }
                if quote != nil, next != "\"", next != "\\" { word?.unicodeScalars.append(scalar) }
                word?.unicodeScalars.append(next)
            } else {
                word?.unicodeScalars.append(scalar)
            }
        }
        if let word { words.append(word) }
        return quote == nil ? words : []
    }
}
