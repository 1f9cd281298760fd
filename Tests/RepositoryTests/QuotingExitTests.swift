import Testing

/// Lists the places at which text that may quote a payload escapes a tenant's viewer (decision 70).
@Suite struct QuotingExitTests {
    private func uses(of text: String) -> [Substring: Int] {
        var counts: [Substring: Int] = [:]
        for file in Repository.sources where file.text.contains(text) {
            let name = file.path.split(separator: "/").last?.dropLast(".swift".count) ?? ""
            counts[name, default: 0] += file.text.ranges(of: text).count
        }
        return counts
    }

    @Test func everyExitIsListed() {
        let exits: [Substring: Int] = [
            "DeadLetter+Parked": 1, "DeliveryFailure+Guardrails": 1, "DeliveryFailure+Node": 1,
            "DeliveryFailure+Redaction": 1, "EventHistory": 2,
            "EventWalk": 1, "FunctionInbox": 1, "FunctionService+MappingChanges": 1, "LetterPage+JSON": 1,
            "FunctionTarget+Letters": 1, "InspectionService+Drafts": 1, "QueueParameters": 1, "SubscriberLetter": 1,
            "PayloadViewer": 1, "PipeCatalog": 1, "PipeLog": 1, "ScheduledLetter": 1,
            "SuspensionNotice": 1, "TargetCondition+JSON": 1,
            "LetterForm": 1, "TokenKeeper": 3, "VendedLogs": 1,
        ]
        #expect(uses(of: ".exposed(") == exits, "use a PayloadViewer, or withoutQuotes")
    }

    @Test func everyTextThatIsDeclaredPlainIsListed() {
        let made: [Substring: Int] = [
            "DeliveryAttempt": 1, "DeliveryFailure+Redaction": 1, "HistoryBlock": 1, "HistoryFact": 1,
            "LocalFunctions": 1, "Outlet": 1, "QuotingText": 1, "RecentFailures": 1, "SourceActivity": 1,
            "Forwarding": 1, "StoredLetter": 1,
            "HealthMonitor+Letters": 1, "HealthReport": 1, "TargetCondition+JSON": 1,
        ]
        #expect(uses(of: "QuotingText(plain:") == made)
        let converted: [Substring: Int] = [
            "DeliveryFailure+Keys": 1, "DeliveryFailure+Redaction": 1, "DeliveryFailure+Verdicts": 3,
            "QueuePoller+Status": 1, "RuleTarget": 1, "TargetDispatcher+Standstill": 1, "TargetSender": 1,
        ]
        #expect(uses(of: "quotingNothing") == converted)
    }

    @Test func onlyTheAdminAPIHasTheOperatorsView() {
        let users = Repository.sources.filter { $0.text.contains(".operatorViewer") }.map(\.path)
        #expect(
            users.filter { !$0.hasPrefix("Sources/Node/AdminAPI/") } == [
                "Sources/Services/Explain/Explainer+Stories.swift"
            ]
        )
    }
}
