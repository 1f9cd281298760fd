import NodeSettings
import SansIO
import TLS
import Testing

@testable import AdminAPI
@testable import Offsite

@Suite struct OffsiteReportTests {
    private static let start = Timestamp(milliseconds: 1_000_000_000_900)
    private let settings = OffsiteSettings(bucket: BucketSettings(url: .directory("/backups")))
    private var status = UploadStatus(startedAt: start)

    private func report(after seconds: Int) -> OffsiteReport {
        OffsiteReport(status, settings, now: Self.start + .seconds(seconds))
    }

    private func findings(after seconds: Int) -> [String] {
        report(after: seconds).findings(of: "hub").map { "\($0.severity) \($0.check)" }
    }

    @Test func aBackupThatDoesNotBeginBecomesAnError() {
        #expect(report(after: 62).view.state == .starting && findings(after: 62) == ["warning offsite"])
        #expect(report(after: 63).view.state == .behind && findings(after: 63) == ["error offsite"])
        var page = MetricsPage()
        report(after: 63).addMetrics(to: &page)
        #expect(page.text.contains("\nbusbar_offsite_lag_seconds 63\n") && page.text.contains("_restorable 0\n"))
    }

    @Test mutating func aFailureShowsBeforeTheBackupIsBehind() {
        status.recoveryPoint = RecoveryPoint(incarnation: .first, stream: 1, index: 1, time: Self.start)
        #expect(report(after: 2).view.state == .current && findings(after: 2) == [])
        #expect(report(after: 2).view.recoveryPoint == "2001-09-09T01:46:40Z", "rounded down")
        status.failures[.pruning] = "denied"
        #expect(report(after: 2).view.state == .failing && report(after: 2).view.problems == ["pruning fails: denied"])
        #expect(findings(after: 63) == ["warning offsite", "error offsite"])
    }

    @Test mutating func aHangingBucketExplainsABackupThatIsNotCurrent() {
        status.pendingCalls = [Self.start + .seconds(4), Self.start]
        #expect(report(after: 1).view.problems == [] && report(after: 5).view.state == .starting)
        #expect(report(after: 5).view.problems == ["waiting for the bucket: a request has been in flight for 5 s"])
        status.recoveryPoint = RecoveryPoint(incarnation: .first, stream: 1, index: 1, time: Self.start)
        #expect(report(after: 5).view.problems == [] && report(after: 63).view.problems.count == 1)
    }

    @Test mutating func aRestoredStoreFailsWithItsRemedy() {
        status.failures[.restored] = "held"
        var page = MetricsPage()
        report(after: 1).addMetrics(to: &page)
        #expect(report(after: 1).view.state == .failing && page.text.contains("\nbusbar_offsite_failing 1\n"))
        #expect("\(report(after: 1).findings(of: "hub"))".contains("`busbar promote`"))
    }

    @Test mutating func theDoctorNamesAGapUntilADayAfterItsEnd() {
        status.lastGap = UploadStatus.Gap(from: Self.start)
        #expect(findings(after: 200_000).contains("warning offsiteGap"))
        status.lastGap?.to = Self.start + .seconds(100)
        #expect(findings(after: 86_499).contains("warning offsiteGap"))
        #expect(!findings(after: 86_500).contains("warning offsiteGap"))
    }
}
