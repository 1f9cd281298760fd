import Foundation
import NodeSettings

/// The gains of a copy that has followed a bucket. Nobody can be asked while it follows, so its promotion asks.
package struct FollowerGains {
    private let file: String

    package init(in data: String) { file = data + "/restore.gains" }

    package func all() throws -> [String] {
        guard FileManager.default.fileExists(atPath: file) else { return [] }
        return try JSONDecoder().decode([String].self, from: Data(contentsOf: URL(fileURLWithPath: file)))
    }

    /// Call it before the store with these gains can be promoted.
    func keep(_ gains: [String]) throws {
        guard gains.isEmpty else {
            return try DurableFile.write(String(decoding: JSONEncoder().encode(gains), as: UTF8.self), to: file)
        }
        if FileManager.default.fileExists(atPath: file) { try FileManager.default.removeItem(atPath: file) }
    }
}
