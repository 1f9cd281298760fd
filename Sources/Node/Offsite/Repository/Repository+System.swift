import Compression
import EventModel
import RootKeys
import SansIO
import TLS

extension BackupTools {
    /// With OpenSSL and zstd.
    package static var system: BackupTools {
        BackupTools(cipher: OpenSSLCipher(), compressor: ZstdCompressor(), agreement: OpenSSLKeyAgreement())
    }
}

/// The repository with this machine's libraries, root keys and files.
extension Repository {
    /// For a node, which has the store key. It does not call the bucket.
    package init(bucket: any Bucket, key: StoreKey, generations: [BackupGeneration] = []) throws {
        try self.init(bucket: bucket, storeKey: key.bytes, generations: generations, tools: .system)
    }

    /// For a machine that has root keys, a recovery kit, or both. `unwrap` is ``RootKeyRing/unwrap(_:)``.
    package static func open(
        _ bucket: any Bucket,
        kit: RecipientKey? = nil,
        unwrap: (WrappedStoreKey) throws -> StoreKey
    )
        throws -> OpenedRepository
    {
        try open(bucket, tools: .system, kit: kit) { try unwrap(try WrappedStoreKey(decoding: $0)).bytes }
    }

    /// The store key as the latest rotation has wrapped it. A promoted copy may have uploaded an earlier form since.
    package func latestKey() throws -> WrappedStoreKey? {
        try wrappedKeys().map { try WrappedStoreKey(decoding: $0) }.max { $0.time < $1.time }
    }

    /// Downloads into a folder, and **deletes other files in it**.
    package func restore(
        until: Timestamp?,
        stopsAtBranch: Bool = true,
        to folder: String,
        report: (CheckpointProgress) throws -> Void = { _ in }
    ) throws -> RecoveryChain {
        try restore(until: until, stopsAtBranch: stopsAtBranch, into: CheckpointFolder(path: folder), report: report)
    }
}

extension OpenedRepository {
    package var key: StoreKey { StoreKey(bytes: storeKey) }

    /// Nil if only the kit has opened the backup. `unwrap` has decoded these bytes already.
    package var wrappedKey: WrappedStoreKey? {
        guard let wrapped, case .success(let key) = Result(catching: { try WrappedStoreKey(decoding: wrapped) }) else {
            return nil
        }
        return key
    }
}

extension WrappedStoreKey {
    /// The end of the name of a root key in a file, which is the same on all machines; nil for one in Vault or KMS.
    package var fileFingerprint: String? {
        JSONObject(untrusted: encoded)?["holder"]?.string == "file"
            ? rootKey.split(separator: " ").last.map(String.init) : nil
    }
}
