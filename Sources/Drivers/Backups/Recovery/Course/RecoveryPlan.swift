import EventModel
import SansIO

/// The plan of a recovery, which is also that of its rehearsal (decision 102). It depends on the backups, and not on the machine.
package struct RecoveryPlan: Sendable {
    package struct Cell: Sendable {
        package let subject: Recovery.Subject
        /// The URL or the directory.
        let backup: String
        let isDirectory: Bool
        package let survey: BackupSurvey

        var name: String { subject.cell }

        init(_ backup: any RecoveryBackup, subject: Recovery.Subject, survey: BackupSurvey) {
            self.subject = subject
            self.backup = backup.name
            isDirectory = backup.medium.repository == nil
            self.survey = survey
        }
    }

    package let cells: [Cell]
    package let accounts: AccountFates
    private let options: RecoveryOptions
    private let roster: GroupRoster

    /// A serving cell uploads each minute. This leaves the time to rehearse after a disaster.
    private static let longestSilence: Duration = .seconds(86_400)

    init(_ cells: [Cell], accounts: AccountFates, of roster: GroupRoster, options: RecoveryOptions) {
        self.cells = cells
        self.accounts = accounts
        self.roster = roster
        self.options = options
    }

    package func changes(at now: Timestamp) -> ChangePlan {
        var plan: ChangePlan = ChangePlan()
        let names: String = cells.map(\.name).joined(separator: ", ")
        let revokes: Bool = cells.contains { [.own, .nodeAuthority].contains($0.subject.issuer) }
        plan.outages = ["the original of \(names) stops for good" + (revokes ? ", and all its nodes are revoked" : "")]
        if options.purpose == .plannedSwitch {
            plan.outages.append("clients are refused from the moment the original stops until this machine serves")
        } else {
            plan.losses = cells.map { Self.loss(of: $0, now: now) }
        }
        if cells.contains(where: \.isDirectory) {
            let advice: String = ". If the cell's bucket has later changes, recover from its URL, which keeps them"
            plan.losses.append(
                "revocations that neither the bucket nor a replaced store knows, and rotations after the backup are undone"
                    + (options.isWithoutBucket ? "" : advice)
            )
        }
        if roster.names.count > 1, cells.contains(where: \.isDirectory) {
            plan.missing.append(
                "a directory does not show whether a cell was removed later. Such a cell cannot be recovered"
            )
        }
        for cell in cells {
            if let problem: String = cell.survey.problem { plan.missing.append("in \(cell.backup), \(problem)") }
            if let silence: String = silence(of: cell, now: now) { plan.missing.append(silence) }
        }
        plan.steps = ["This machine becomes \(names)"]
        plan.merge(accounts.plan)
        plan.merge(roster.plan)
        return plan
    }

    private static func loss(of cell: Cell, now: Timestamp) -> String {
        guard let time: Timestamp = cell.survey.time.map(Timestamp.init(milliseconds:)) else {
            return "what \(cell.name) has accepted after the end of the backup is lost"
        }
        return
            "\(cell.name) goes back to \(CivilTime(time).iso8601), \(span(now - time)) ago. What it has accepted since is lost"
    }

    /// Nil unless a bucket ends long before the time that the operator wants. A directory has the age that the operator has chosen.
    func silence(of cell: Cell, now: Timestamp) -> String? {
        guard !cell.isDirectory, let time: Timestamp = cell.survey.time.map(Timestamp.init(milliseconds:)) else {
            return nil
        }
        let gap: Duration = min(options.goal ?? now, now) - time
        guard gap > Self.longestSilence else { return nil }
        return
            "\(cell.backup) has got nothing for \(Self.span(gap)) after \(CivilTime(time).iso8601). If \(cell.name) has "
            + "served since, it has another backup, or none"
    }

    private static func span(_ duration: Duration) -> String {
        let seconds: Int64 = max(duration.milliseconds, 0) / 1_000
        if seconds < 120 { return "\(seconds) s" }
        if seconds < 7_200 { return "\(seconds / 60) minutes" }
        return seconds < 172_800 ? "\(seconds / 3_600) hours" : "\(seconds / 86_400) days"
    }
}
