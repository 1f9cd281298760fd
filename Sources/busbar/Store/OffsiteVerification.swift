import ArgumentParser
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts
import TLS
import Transport

/// `busbar backup verify URL`. It writes nothing to the bucket, and nothing outside of the rehearsal's folder.
struct OffsiteVerification: ParsableArguments {
    @Option(help: "For a URL, instead of --config: a recovery kit. It is not installed.")
    var kit: String?

    @Flag(help: "For a URL: also restore the latest state into a temporary directory, check it, and remove it.")
    var rehearse: Bool = false

    @Option(help: "With --rehearse: where the temporary directory is. It needs the space of the store.")
    var scratch: String?

    func validate(_ backup: String, config: String?) throws {
        guard scratch == nil || rehearse else { throw ValidationError("--scratch needs --rehearse") }
        guard BucketURL.isURL(backup) else {
            guard kit == nil, !rehearse else { throw ValidationError("--kit and --rehearse need the URL of a bucket") }
            return
        }
        do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") }
        guard (kit == nil) != (config == nil) else {
            throw ValidationError("A URL needs the root key: use either --kit or --config")
        }
    }

    func run(_ url: BucketURL, config: String?) throws {
        guard let kit = try kit.map({ try RecoveryKit(file: $0) }) else {
            return try verify(OffsiteBackup(url, config: config ?? ""))
        }
        try kit.withFiles { try verify(OffsiteBackup(url, config: kit.configuration.path)) }
    }

    private func verify(_ backup: OffsiteBackup) throws {
        var (objects, shown) = (0, ContinuousClock.now)
        let report = try backup.repository.verify {
            objects += 1
            guard .now - shown >= .seconds(5) else { return }
            shown = .now
            StandardStreams.say("Objects: \(objects)")
        }
        for span in report.spans {
            let times = "\(CivilTime(span.first).iso8601) to \(CivilTime(span.last.time).iso8601)"
            print("Can be restored: \(times), of incarnation \(span.last.incarnation)")
        }
        for gap in report.gaps { print("Gap, which a checkpoint has closed: \(gap)") }
        for damage in report.damage { print("Damaged: \(damage)") }
        guard report.damage.isEmpty else { throw RestoreFailure("\(backup.url) is corrupt") }
        guard !report.spans.isEmpty else { throw RestoreFailure("\(backup.url) has no complete checkpoint yet") }
        print("\(backup.url) is whole. Checkpoints: \(report.checkpoints)")
        guard rehearse else { return }
        do { try rehearse(backup) } catch let error as StoreError { throw RestoreFailure(error.message) }
    }

    private func rehearse(_ backup: OffsiteBackup) throws {
        let start = ContinuousClock.now
        var store = backup.node.store
        // /tmp is often in memory.
        let parent = scratch ?? ProcessInfo.processInfo.environment["TMPDIR"] ?? "/var/tmp"
        store.directory = "\(parent)/busbar-rehearsal-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: store.directory) }
        FileDescriptorLimit.raise()
        let point = try Self.restore(backup, to: store)
        let seconds = (ContinuousClock.now - start).components.seconds + 1
        let catalog = DecryptingCatalog(configuration: backup.config, backup: nil)
        if let finding = try StoreRepair(of: store.directory, catalog: catalog, now: .system).report.findings.first {
            throw RestoreFailure("the restored store is corrupt: \(finding.file): \(finding.detail)")
        }
        let rows = try OffsiteRestore.rehearseStart(of: store, reader: backup.reader)
        print("The rehearsal has restored the state of \(CivilTime(point.time).iso8601) within \(seconds) s.")
        print("The store opens, its checksums are right, and its \(rows) configuration rows can be read.")
    }

    private static func restore(_ backup: OffsiteBackup, to store: EmbeddedStoreConfiguration) throws -> RecoveryPoint {
        let restore = try backup.restore(into: store)
        // A rehearsal changes no file of this machine.
        restore.settle = { _ in [ConfigurationChange(key: WrappedStoreKey.row, value: backup.wrapped.encoded)] }
        return try restore.restoreLatest()
    }
}
