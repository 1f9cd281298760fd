import AccessPolicy
import ArgumentParser
import SansIO

/// A field of events, as a person names it. The console's `subscriptions/fields.js` reads the same forms.
struct FieldPath {
    /// The members without which an envelope is none.
    static let frame: [String] = ["version", "id", "detail-type", "source", "account", "time", "region"]
    private static let roots: [String] = ["detail", "resources", "@metadata", "@group"]
    private static let mostWildcards: Int = 4

    /// Without the decorations of input paths and notices.
    let name: String

    /// Also takes lists with commas.
    static func all(in options: [String]) throws -> [FieldPath] {
        try options.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }.map { try FieldPath($0) }
    }

    private init(_ given: Substring) throws {
        let bare: Substring = given.replacing(/^\s*(\$\.|\$events\.)?|\[\*?\]|\s+$/, with: "")
        name = String(bare.replacing(/^Data\.(?=(detail|resources)(\.|$))/, with: ""))
        guard !keys.contains(""), !name.contains(/\[\d+\]/) else {
            throw ValidationError(
                "'\(given)' is no field. Write it like detail.items.price: the elements of an array have its path."
            )
        }
        guard keys.count(where: Self.isWildcard) <= Self.mostWildcards else {
            throw ValidationError("'\(given)' has too many wildcards. One * stands for any number of keys.")
        }
    }

    var keys: [Substring] { name.split(separator: ".", omittingEmptySubsequences: false) }

    /// Whether only a raw event can have a field of this name.
    var isOutsideEnvelope: Bool {
        !(Self.roots + Self.frame).contains(String(keys[0])) && !name.hasBytePrefix("*")
            && !name.hasBytePrefix("Metadata.")
    }

    /// The values that share the field with everything in it.
    var shownValues: [String] { name.last == "*" ? [name] : [name, name + ".*"] }

    /// The values that hide the field in every way that its name can be meant. They depend on nothing but the name, so that
    /// `--unhide` finds them again.
    var hiddenValues: [String] {
        let exact: String = name.replacing(/^Metadata\./, with: "@metadata.").replacing(/^Data\./, with: "")
        // A raw event can have a key Data itself.
        let other: String = exact == name && isOutsideEnvelope ? "detail.\(name)" : name
        return [exact, other].flatMap(Self.leavingOutWildcards).withoutRepeats
    }

    /// The other values that `--hide` stores for a value whose `*` may stand for the elements of an array.
    static func arrayReadings(of value: String) -> [String] {
        value.contains("**") ? [] : Array(leavingOutWildcards(of: value).dropFirst())
    }

    /// A wildcard between dots matches at least one key. But `**` is also meant as none, and `*` as the elements of an array, which have
    /// no key.
    private static func leavingOutWildcards(of name: String) -> [String] {
        let keys: [Substring] = name.split(separator: ".")
        var paths: [[Substring]] = [[]]
        for (index, key) in keys.enumerated() {
            let isInObject: Bool = index == 1 && ["detail", "@metadata"].contains(keys[0])
            let mayBeNone: Bool = isWildcard(key) && (!isInObject || key == "**" && keys.count > 2)
            paths = paths.map { $0 + [key] } + (mayBeNone ? paths : [])
        }
        return paths.filter { !$0.isEmpty }.map { $0.joined(separator: ".") }
    }

    private static func isWildcard(_ key: Substring) -> Bool { key == "*" || key == "**" }
}

extension EventLimit.Fields {
    /// Whether it lists a field, or one in which the field lies.
    func reaches(_ path: String) -> Bool {
        let bytes: [UInt8] = Array(path.utf8)
        return lists(bytes) || bytes.indices.contains { bytes[$0] == UInt8(ascii: ".") && lists(Array(bytes[..<$0])) }
    }
}

extension [String] {
    /// Compares bytes, as the paths of fields are compared.
    func has(_ text: String) -> Bool { contains { TextKey($0) == TextKey(text) } }

    var withoutRepeats: [String] { reduce(into: []) { if !$0.has($1) { $0.append($1) } } }
}
