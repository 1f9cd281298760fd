import Consensus
import EventModel
import NodeSettings
import Offsite
import Replication
import SansIO

/// The offsite backup in the status, in `busbar doctor` and in the metrics.
package struct OffsiteReport {
    /// How far beyond the interval the backup may be behind before that is an error.
    private static let tolerance: Duration = .seconds(60)
    /// How long the doctor mentions a gap that has ended.
    private static let gapMemory: Duration = .seconds(86_400)
    /// How long a call of the bucket may take before it explains a backup that is not current.
    private static let patience: Duration = .seconds(2)
    /// A little longer than from one pruning to the next, which lists all objects.
    private static let archiveMemory: Duration = .seconds(7 * 3_600)

    private let status: UploadStatus
    private let settings: OffsiteSettings
    private let now: Timestamp
    /// Nil on a single node.
    private let cell: CellStatus?

    package init(_ status: UploadStatus, _ settings: OffsiteSettings, cell: CellStatus? = nil, now: Timestamp) {
        self.cell = cell
        (self.status, self.settings, self.now) = (status, settings, now)
    }

    private var lag: Duration { status.lag(at: now) }
    private var isBehind: Bool { lag > settings.interval + Self.tolerance }

    private var state: OffsiteView.State {
        isBehind ? .behind : !status.failures.isEmpty ? .failing : status.recoveryPoint == nil ? .starting : .current
    }

    private var problems: [(text: String, remedy: String)] {
        let failures = UploadStatus.Job.allCases.compactMap { job in
            status.failures[job].map { (text: "\(job.rawValue) fails: \($0)", remedy: Self.remedy(for: job)) }
        }
        guard state != .current, let began = status.pendingCalls.min(), now - began >= Self.patience else {
            return failures
        }
        let text = "waiting for the bucket: a request has been in flight for \((now - began).components.seconds) s"
        return failures + [(text: text, remedy: Self.remedy(for: .changes))]
    }

    private struct Warning {
        let text: String
        let remedy: String
    }

    private var warnings: [Warning] {
        var found: [Warning] = []
        if status.isPausedForSwitch {
            let remedy: String = "It serves again by itself if the standby goes away for two minutes."
            found.append(Warning(text: "the cell has stopped serving for a planned switch", remedy: remedy))
        }
        if let seen: Timestamp = status.archivedSeenAt, now - seen < Self.archiveMemory {
            let text: String =
                "objects of the backup are archived, so a restore to an earlier time must retrieve them first"
            let remedy: String =
                "Exclude the prefix from the lifecycle rule. The leader uploads again what the latest state needs."
            found.append(Warning(text: text, remedy: remedy))
        }
        if status.isPruningLocked {
            let remedy: String =
                "They are deleted when their locks end. Set `retentionDays` to at least the bucket's retention."
            found.append(Warning(text: "the bucket has locked objects that have expired", remedy: remedy))
        }
        return found
    }

    /// The doctor has these from the members themselves.
    private var membersWithoutAccess: [String] {
        (cell?.members ?? []).flatMap { status in
            (status.problems ?? []).filter { $0.cause == .backup }.map { "member \(status.member.name): \($0.text)" }
        }
    }

    private static func remedy(for job: UploadStatus.Job) -> String {
        switch job {
        case .changes, .checkpoint, .pruning, .watch:
            "Check the bucket, its credentials and the link. Uploads continue by themselves."
        case .restored: "Stop the node and run `busbar promote`. For a trial, set `offsite: {suspended: true}` instead."
        case .rival:
            "Stop the other copy, or give it `offsite: {suspended: true}`. A new checkpoint repairs the backup."
        }
    }

    /// Rounded down to the second, as a restore names its times, so that a recovery point is never later than those.
    private static func text(_ time: Timestamp) -> String { CivilTime(time).iso8601 }

    package var view: OffsiteView {
        let all: [String] = warnings.map(\.text) + membersWithoutAccess
        return OffsiteView(
            url: settings.bucket.url.description,
            state: state,
            recoveryPoint: status.recoveryPoint.map { Self.text($0.time) },
            lagMilliseconds: Int(lag / .milliseconds(1)),
            checkpoint: status.checkpoint.map { Self.text($0.time) },
            upload: status.progress.map { .init(doneBytes: $0.doneBytes, totalBytes: $0.totalBytes) },
            gaps: status.gaps,
            lastGap: status.lastGap.map { .init(from: $0.from.map(Self.text), to: $0.to.map(Self.text)) },
            problems: problems.map(\.text),
            keysAreStored: status.hasStoredKeys,
            warnings: all.isEmpty ? nil : all
        )
    }

    package func findings(of cell: String) -> [Finding] {
        var findings = problems.map { Finding(.warning, "offsite", cell, $0.text, remedy: $0.remedy) }
        findings += warnings.map { Finding(.warning, "offsite", cell, $0.text, remedy: $0.remedy) }
        if isBehind || status.recoveryPoint == nil {
            let problem =
                status.recoveryPoint.map { "the loss of the site would cost all changes since \(Self.text($0.time))" }
                ?? "the bucket is not known to have a backup that can be restored"
            let remedy = "`busbar backup --status` shows the progress, and what fails."
            findings.append(Finding(isBehind ? .error : .warning, "offsite", cell, problem, remedy: remedy))
        }
        if let gap = view.lastGap, now - (status.lastGap?.to ?? now) < Self.gapMemory {
            let remedy = "A new checkpoint ends it. If gaps repeat, the bucket or the link is too slow for the load."
            findings.append(Finding(.warning, "offsiteGap", cell, "the backup has a gap \(gap.span)", remedy: remedy))
        }
        return findings
    }

    func addMetrics(to page: inout MetricsPage) {
        page.single("busbar_offsite_lag_seconds", lag.components.seconds)
        page.single("busbar_offsite_restorable", status.recoveryPoint == nil ? 0 : 1)
        page.single("busbar_offsite_failing", status.failures.isEmpty ? 0 : 1)
        page.single("busbar_offsite_gaps_total", status.gaps)
        page.single("busbar_offsite_checkpoints_total", status.checkpoints)
        page.single("busbar_offsite_uploaded_bytes_total", status.uploadedBytes)
        page.family("busbar_offsite_requests_total")
        for request in UploadStatus.Request.allCases {
            page.sample(
                "busbar_offsite_requests_total",
                [("operation", request.rawValue)],
                status.requests[request] ?? 0
            )
        }
    }
}
