import Foundation
import NodeSettings
import NodeSupport
import SansIO
import TLS

/// The marker of a data directory that was restored from a bucket. No node serves while it is there, and only ``Promotion`` removes it.
///
/// A restore writes it before any file of the store, and again whenever the store on disk has advanced.
package struct Unpromoted: JSONRecord, Equatable, Sendable {
    package var url: String
    /// ``Repository/highestIncarnation()`` before the restore began. A promotion does not supersede a higher one unawares.
    package var newest: Incarnation
    /// How far the store has come, which is where the promoted incarnation branches off. Nil while the store is incomplete.
    package var point: RecoveryPoint? {
        get { reached.flatMap(RecoveryPoint.init(text:)) }
        set { reached = newValue?.text }
    }
    private var reached: String?
    /// The time that `--until` has asked for.
    var until: Timestamp? {
        get { untilMilliseconds.map(Timestamp.init(milliseconds:)) }
        set { untilMilliseconds = newValue?.milliseconds }
    }
    private var untilMilliseconds: Int64?
    /// The state that has supplied the ``AccessRows``; nil if the store follows its own changes.
    var access: RecoveryPoint? {
        get { accessReached.flatMap(RecoveryPoint.init(text:)) }
        set { accessReached = newValue?.text }
    }
    private var accessReached: String?
    /// The incarnation that an interrupted promotion has chosen. A restore must not change the store any more.
    package internal(set) var promotingTo: Incarnation?
    /// The recovery point of a ``RestoredBackup``, which is no point in the bucket.
    var backupMilliseconds: Int64?

    package static let name: String = "unpromoted"

    package init(url: String, newest: Incarnation, point: RecoveryPoint? = nil) {
        (self.url, self.newest, reached) = (url, newest, point?.text)
    }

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
