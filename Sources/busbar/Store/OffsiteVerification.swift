import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

/// `busbar backup verify URL`. It writes nothing to the bucket.
struct OffsiteVerification: ParsableArguments {
    @Option(help: "Instead of --config: a recovery kit, which must open the backup. It is not installed.")
    var kit: String?

    @OptionGroup var bucket: BucketOptions

    func validate(_ backup: String, config: String?) throws {
        guard BucketURL.isURL(backup) else {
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
        guard let kit else {
            return try verify(OffsiteBackup(url, config: config ?? "", options: bucket, isReadOnly: true))
        }
        let given: RecoveryKit = try RecoveryKit(file: kit, opening: "\(url)")
        let source: RecoverySource = try RecoverySource("\(url)", kit: given, options: bucket, isReadOnly: true)
        if case .bucket(let backup) = source.place { try verify(backup) }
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
