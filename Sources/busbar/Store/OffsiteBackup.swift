import Compression
import EmbeddedStore
import Encryption
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import TLS

/// The continuous backup at a URL, opened with the credentials and the root keys of a configuration.
final class OffsiteBackup {
    let url: BucketURL
    let config: String
    /// Sections other than `offsite` and `encryption` may have errors.
    let node: NodeConfiguration
    let repository: Repository
    let wrapped: WrappedStoreKey
    private let key: StoreKey
    private let bucket: any Bucket

    init(_ url: BucketURL, config: String) throws {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        node = try ConfigurationFile.read(ConfigurationFile.text(config), file: config, environment: environment)
            .configuration
        var settings = BucketSettings(url: url)
        if case .s3 = url {
            guard let configured = try OffsiteSettings.load(from: config)?.bucket, case .s3 = configured.url else {
                throw RestoreFailure(
                    "\(config) has no section `offsite` with the endpoint and the credentials of a bucket. If it is from an "
                        + "older kit, run `busbar kit restore`, add the section, and use --config"
                )
            }
            settings = configured
            settings.url = url
        }
        let bucket = try settings.open()
        var opened: WrappedStoreKey?
        key = try Repository.storeKey(in: bucket) { candidate in
            let key = try RootKeyCheck.open(candidate, with: config)
            opened = opened ?? candidate
            return key
        }
        guard let opened else { throw RestoreFailure("\(url) has no store key") }
        repository = try Repository(bucket: bucket, key: key)
        (self.url, self.config, self.bucket, wrapped) = (url, config, bucket, opened)
    }

    deinit { bucket.close() }

    /// Locks the store's directory for a restore that fits the copy to this machine.
    func restore(into store: EmbeddedStoreConfiguration, lock: PromotionLock? = nil) throws -> OffsiteRestore {
        let isMember = node.cellMembers != nil
        let restore = try OffsiteRestore(
            repository,
            url: "\(url)",
            store: store,
            isMember: isMember,
            reader: reader,
            lock: lock
        ) {
            StandardStreams.say($0)
        }
        restore.settle =
            NodeAdaptation(
                node,
                wrapped: wrapped,
                opens: { [config] in (try? RootKeyCheck.open($0, with: config)) != nil },
                warn: { StandardStreams.say("warning: \($0)") }
            ).settle
        return restore
    }

    var reader: OfflineReader {
        OfflineReader(storeKey: key.bytes, cipher: OpenSSLCipher(), compressor: ZstdCompressor())
    }
}
