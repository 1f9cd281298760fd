import Foundation
import Testing

/// Work for a tenant draws on the budget of its call, or on the meter of its account (decision 58). These are the exceptions.
@Suite struct WorkBudgetRuleTests {
    /// The name of a file for each use of a spelling, without commands, the simulator and the public pattern library.
    private func uses(of spellings: String...) -> [String] {
        let exempt = ["Sources/busbar/", "Sources/Simulator/", "Cores/EventPattern/", "/WorkBudget.swift"]
        return Repository.sources.filter { file in
            spellings.contains { file.text.contains($0) } && !exempt.contains { file.path.contains($0) }
        }
        .flatMap { file in
            let name = String(file.path.split(separator: "/").last?.dropLast(".swift".count) ?? "")
            return spellings.flatMap { file.text.ranges(of: $0) }.map { _ in name }
        }
        .sorted()
    }

    /// A poller filters on trial and on another thread, and then tells the meter. The head of a retained bus is matched for all
    /// its subscribers at once, in the turn of one of them.
    @Test func budgetsComeFromMeters() {
        #expect(
            uses(of: "WorkBudget(") == ["BusHead", "QueuePoller+Receiving", "QueuePoller+Receiving"],
            "use work(of:)"
        )
    }

    @Test func onlyOperatorsAndStrangersWorkWithoutAnAccount() {
        let operators = [
            "BrokerSourceCatalog+Problems", "EventWalk", "Explainer+Stories", "LetterSender", "WatchEndpoints",
        ]
        let fleetTemplates = ["EventService+Definitions", "EventService+Definitions", "QueueService+Catalog"]
        let strangers = ["APIFront+Audit", "APIFront+Unsigned", "IntakePath", "RouterContext", "RouterContext+Work"]
        let chargedAfterwards = ["ArchiveChanges"]
        let clients = ["MatchedEvents", "SubscriberChecks", "TargetChecks"]
        #expect(
            uses(of: ".ownerless") == (operators + fleetTemplates + strangers + chargedAfterwards + clients).sorted()
        )
    }

    /// They must not fail, so their callers charge them and take turns.
    @Test func onlyAcceptedPatternsHaveNoLimit() {
        let users = uses(of: "work: .unlimited", "WorkBudget = .unlimited", "WorkBudget.unlimited")
        #expect(
            users == [
                "BusMatcher", "CatalogDelta+Footprint", "CatalogWrite", "FeedFilter+Pattern", "GrantViews",
                "MessageFilter", "ReplayPutter",
            ]
        )
    }

    @Test func theNodeParsesPatternsWithABudget() {
        let calls = Repository.sources.filter {
            $0.text.contains("import EventPattern") && !$0.path.contains("Sources/busbar/")
        }
        .flatMap { $0.text.components(separatedBy: "\n") }.filter { $0.contains("Pattern.parse(") }
        #expect(!calls.isEmpty && calls.filter { !$0.contains("work:") } == [])
    }

    /// The others compile the configuration, the operator's guardrails, and the input of a call that has paid for it.
    @Test func onlyTheCacheCompilesStoredPolicies() {
        #expect(
            Set(uses(of: "CompiledPolicy(")) == [
                "Guardrail", "IdentityDirectory", "PolicyCache", "PolicyOperations", "PolicySimulation",
            ]
        )
    }
}
