import EventModel
import Router
import ServiceKit
import StorePorts

/// Announces the parts of a zip. It is written before them and deleted with them, so no part can be forgotten. The name of the
/// row is `FUNCTION/ID`.
struct CodeManifest: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("function-code")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "zips of functions"
    static let partPrefix: String = Catalog.bulkPrefix + "function-code/"
    /// Small enough to encrypt, replicate and write without delaying others.
    static let partBytes: Int = 256 << 10

    let size: Int

    var object: JSONObject { ["size": .integer(size)] }
    var parts: Range<Int> { 0..<(size + Self.partBytes - 1) / Self.partBytes }

    static func key(ofPart index: Int, of key: ResourceKey) -> String {
        "\(partPrefix)\(key.region)/\(key.account)/\(key.name)/\(index)"
    }
}

extension CodeManifest {
    init?(_ object: JSONObject) {
        guard let size = object["size"]?.integer, (0...FunctionCode.maximumZipBytes).contains(size) else { return nil }
        self.init(size: size)
    }
}
