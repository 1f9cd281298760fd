import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

/// `busbar backup verify URL`. It writes nothing to the bucket, and nothing outside of the rehearsal's folder.
struct OffsiteVerification: ParsableArguments {
    @Option(help: "Instead of --config: a recovery kit, which must open the backup. It is not installed.")
    var kit: String?

    @Flag(help: "For a URL: also rehearse the recovery, as `busbar recover --rehearse` does.")
    var rehearse: Bool = false

    @Option(help: "With --rehearse: where the temporary directory is. It needs the space of the store.")
    var scratch: String?

    @OptionGroup var bucket: BucketOptions

    func validate(_ backup: String, config: String?) throws {
        guard scratch == nil || rehearse else { throw ValidationError("--scratch needs --rehearse") }
        guard BucketURL.isURL(backup) else {
            guard !rehearse else { throw ValidationError("--rehearse needs the URL of a bucket") }
            guard kit == nil || config == nil else { throw ValidationError("Use either --kit or --config") }
            guard !bucket.isGiven else { throw ValidationError("The options of a bucket need its URL") }
            return
        }
        do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") }
        guard (kit == nil) != (config == nil) else {
            throw ValidationError("A URL needs the root key: use either --kit or --config")
        }
    }

    func run(_ url: BucketURL, config: String?) throws {
        guard rehearse || kit != nil else {
            return try verify(OffsiteBackup(url, config: config ?? "", options: bucket, isReadOnly: true))
        }
        let given: RecoveryKit =
            try kit.map { try RecoveryKit(file: $0, opening: "\(url)") } ?? RecoveryKit.installed(at: config ?? "")
        let source: RecoverySource = try RecoverySource("\(url)", kit: given, options: bucket, isReadOnly: true)
        if case .bucket(let backup) = source.place { try verify(backup) }
        guard rehearse else { return }
        do {
            try GroupRehearsal(
                of: GroupSelection(alone: source),
                on: RehearsalPlaces(address: nil, scratch: scratch, config: config),
                options: RecoveryOptions(.rehearsal),
                console: RecoveryTerminal(yes: false)
            ).run()
        } catch let error as StoreError {
            throw RestoreFailure(error.message)
        }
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
    }
}
