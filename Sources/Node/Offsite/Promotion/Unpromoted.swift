import Backups
import Foundation
import NodeSettings
import NodeSupport

/// The marker as a file in the data directory.
extension Unpromoted {
    package static let name: String = "unpromoted"

    /// Nil if the directory has no marker.
    package init?(in data: String) throws {
        let path = Self.path(in: data)
        guard FileManager.default.fileExists(atPath: path) else { return nil }
        guard let marker = Unpromoted(json: Array(try TextFile.read(path).utf8)) else {
            throw PromotionFailure("\(path) is corrupt: move the data away, and restore again")
        }
        self = marker
    }

    private static func path(in data: String) -> String { "\(data)/\(name)" }

    /// Writes it durably. The directory must exist.
    package func write(in data: String) throws {
        try DurableFile.write(String(decoding: jsonBytes, as: UTF8.self), to: Self.path(in: data))
    }

    /// Removes the marker durably, and with it the record of a superseded store that was in the directory before.
    static func remove(in data: String) throws {
        for path in ["\(data)/\(Superseded.name)", path(in: data)] where FileManager.default.fileExists(atPath: path) {
            try FileManager.default.removeItem(atPath: path)
            try DurableFile.syncDirectory(of: path)
        }
    }

    package static func requireAbsent(in data: String) throws(PromotionFailure) {
        guard FileManager.default.fileExists(atPath: path(in: data)) else { return }
        throw PromotionFailure(
            "\(data) was restored from a bucket, and is not promoted. `busbar promote` lets it replace the original cell"
        )
    }
}
