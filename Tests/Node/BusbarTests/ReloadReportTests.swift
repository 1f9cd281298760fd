import EventModel
import Logging
import NodeSettings
import SansIO
import Testing

@testable import AdminAPI
@testable import NodeSupport

@Suite struct ReloadReportTests {
    private func settings(_ text: String) throws -> FileSettings {
        try ConfigurationFile.read(text, file: "f", environment: [:]).configuration.settings
    }

    @Test func everyChangedKeyIsFoundWithItsPlace() throws {
        let before = try settings(
            """
            data: /d
            regions: [us-east-1, eu-west-1]
            listeners: [{port: 1}, {port: 2}]
            store: {journalLimitMegabytes: 64}
            accounts: [{id: "111122223333"}]
            """
        )
        let after = try settings(
            """
            data: "/d"
            regions: [us-east-1]
            listeners: [{port: 1}, {port: 3, tls: {key: k}}]
            keyOfTheFuture: {deep: {inside: true}}
            accounts: []
            log:
            """
        )
        #expect(
            before.changes(to: after) == [
                "keyOfTheFuture.deep.inside", "listeners[1].port", "listeners[1].tls.key", "regions",
                "store.journalLimitMegabytes",
            ]
        )
        #expect(before.changes(to: before) == [])
    }

    @Test func aReportSaysWhatWhereAndWhy() {
        var report = ReloadReport(time: Timestamp(milliseconds: 1_700_000_000_500))
        #expect(report.lines == ["nothing has changed"])
        report.applied = ["access key A: removed"]
        report.refused = [.init(file: "f", line: 3, entry: "account 1", reason: "r"), .init(file: "g", reason: "s")]
        report.needsRestart = ["store.journalLimitMegabytes"]
        #expect(
            report.lines == [
                "applied: access key A: removed", "refused: f line 3: account 1: r", "refused: g: s",
                "needs a restart: store.journalLimitMegabytes",
            ]
        )
        #expect(report.view.json["refused"]?.array?.first?.object?["line"]?.integer == 3)
        var page = MetricsPage()
        page.add(report)
        let samples = page.text.split(separator: "\n").filter { !$0.hasPrefix("#") }
        #expect(
            samples == [
                "busbar_reload_timestamp_seconds 1700000000", "busbar_reload_refused 2",
                "busbar_reload_needs_restart 1",
            ]
        )
    }

    @Test func theLevelOfTheLogChangesForAllLoggers() {
        var configuration = NodeConfiguration()
        let settings = LogSettings(configuration)
        let log = Logger(label: "test") { _ in LogOutput(settings) }
        var loud = log
        loud.logLevel = .trace
        #expect(log.logLevel == .info)
        configuration.logLevel = .error
        settings.values = LogSettings.values(configuration)
        #expect(log.logLevel == .error && loud.logLevel == .trace)
    }
}
