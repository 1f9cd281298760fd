import AccessReview
import ArgumentParser
import Backups
import Compression
import EmbeddedStore
import Encryption
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import TLS

/// A bucket that a command has opened.
final class OpenBucket: Sendable {
    let settings: BucketSettings
    let bucket: any Bucket

    /// The options override the section `offsite` of a configuration, or else the settings in its store.
    convenience init(_ url: BucketURL, config: String, options: BucketOptions?, isReadOnly: Bool) throws {
        let node: NodeConfiguration = try OffsiteBackup.node(in: config)
        let given: BucketOptions = try options ?? BucketOptions.parse([])
        var base: BucketSettings? = node.offsite?.bucket
        if case .s3 = url, !given.isGiven {
            // This reports the mistakes of the section.
            base = try OffsiteSettings.load(from: config)?.bucket
            base = try base ?? StoredSettings(storeIn: node.dataDirectory).offsite(for: node)?.bucket
            guard case .s3? = base?.url else {
                throw RestoreFailure(
                    "\(config) has no section `offsite` with the endpoint and the credentials of a bucket. Give --region "
                        + "for Amazon S3 or --endpoint for another store, and an access key"
                )
            }
        }
        var settings: BucketSettings = try given.settings(for: url, base: base)
        settings.proxy = node.proxy
        try self.init(settings, isReadOnly: isReadOnly)
    }

    init(_ settings: BucketSettings, isReadOnly: Bool) throws {
        let opened: any Bucket = try settings.open()
        self.settings = settings
        bucket = isReadOnly ? ReadOnlyBucket(opened) : opened
    }

    deinit { bucket.close() }
}

/// The continuous backup at a URL, opened with the root keys of a configuration, a recovery kit, or both.
final class OffsiteBackup {
    let config: String
    /// Sections other than `offsite` and `encryption` may have errors.
    let node: NodeConfiguration
    let repository: Repository
    /// The store key in a form that the configuration's root keys open.
    let wrapped: WrappedStoreKey
    let key: StoreKey
    let settings: BucketSettings
    private let source: OpenBucket

    var url: BucketURL { settings.url }
    var bucket: any Bucket { source.bucket }

    convenience init(
        _ url: BucketURL,
        config: String,
        options: BucketOptions? = nil,
        kit: RecoveryKit? = nil,
        isReadOnly: Bool = false
    ) throws {
        try self.init(
            OpenBucket(url, config: config, options: options, isReadOnly: isReadOnly),
            config: config,
            kit: kit
        )
    }

    init(_ source: OpenBucket, config: String, kit: RecoveryKit?) throws {
        let node: NodeConfiguration = try Self.node(in: config)
        let ring: RootKeyRing = RootKeyRing(try EncryptionSettings.load(from: config), proxy: node.proxy)
        let opened: OpenedRepository
        do {
            opened = try Repository.open(source.bucket, kit: kit?.secret?.key(for: .system)) { try ring.unwrap($0).key }
        } catch let failure as RepositoryFailure {
            guard let kit else { throw failure }
            throw RepositoryFailure("with the kit of \(kit.cell): \(failure)")
        }
        wrapped = try opened.wrappedKey ?? ring.wrap(opened.key)
        key = opened.key
        repository = opened.repository
        settings = source.settings
        self.node = node
        self.config = config
        self.source = source
    }

    /// The same backup for the present content of a configuration with the same root keys. `roots` is where the bucket's CAs are now.
    init(_ other: OffsiteBackup, config: String, roots: String?) throws {
        var settings: BucketSettings = other.settings
        settings.roots = roots
        self.settings = settings
        self.config = config
        node = try Self.node(in: config)
        repository = other.repository
        wrapped = other.wrapped
        key = other.key
        source = other.source
    }

    fileprivate static func node(in config: String) throws -> NodeConfiguration {
        let environment: [String: String] = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        return try ConfigurationFile.read(ConfigurationFile.text(config), file: config, environment: environment)
            .configuration
    }

    /// Locks the store's directory for a restore that fits the copy to this machine.
    func restore(into store: EmbeddedStoreConfiguration, lock: PromotionLock? = nil, consent: GainConsent) throws
        -> OffsiteRestore
    {
        let restore = try OffsiteRestore(
            repository,
            url: "\(url)",
            store: store,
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
        let later = LaterAccess(in: store.directory, config: config, node: node, consent: consent)
        restore.review = consent.review(_:)
        restore.laterAccess = { latest, time in
            let found: LaterAccess.Found? = later.replacedState(of: latest, after: time)
            if let found { StandardStreams.say(LaterAccess.line(about: found)) }
            return found?.state
        }
        return restore
    }

    var reader: OfflineReader { Self.reader(for: key) }

    static func reader(for key: StoreKey) -> OfflineReader {
        OfflineReader(storeKey: key.bytes, cipher: OpenSSLCipher(), compressor: ZstdCompressor())
    }
}
