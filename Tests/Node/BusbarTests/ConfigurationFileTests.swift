import EmbeddedStore
import EventModel
import Functions
import Logging
import Router
import Scheduler
import Testing

@testable import NodeSettings

@Suite struct ConfigurationFileTests {
    private let good = """
        cell: main
        node: node-1
        data: /var/lib/busbar
        listeners:
          - host: 127.0.0.1
            port: 8080
        admin: {port: 9090}
        accounts:
          - id: "111122223333"
            keys:
              - {id: AKIAEXAMPLE, secretEnvironment: KEY}
        limits: {rulesPerBus: 2000}
        log: {level: debug, format: json}
        """

    private func problems(_ text: String) -> [String] {
        do {
            _ = try ConfigurationFile.parse(text, file: "f", environment: ["KEY": "0123456789abcdef0123"])
            return []
        } catch let error as ConfigurationFile.Invalid {
            return error.problems
        } catch {
            return ["\(error)"]
        }
    }

    @Test func aGoodFileIsRead() throws {
        let configuration = try ConfigurationFile.parse(
            good,
            file: "f",
            environment: ["KEY": "0123456789abcdef0123"]
        )
        #expect(configuration.accounts.first?.keys.first?.secret == "0123456789abcdef0123")
        #expect(configuration.quotas.rulesPerBus == 2000)
        #expect(configuration.logLevel == .debug)
        #expect(configuration.admin?.port == 9090)
        #expect(configuration.store.directory == "/var/lib/busbar")
        #expect(Set(configuration.regions).isSuperset(of: ["us-east-1", "sa-west-1", "me-west-1", "cn-north-1"]))
    }

    @Test func functionsHaveURLs() throws {
        let arn = "arn:aws:lambda:us-east-1:111122223333:function:f"
        let text = good + "\nfunctions: [{arn: \"\(arn)\", url: \"http://127.0.0.1:9000/f\", timeoutSeconds: 5}]"
        let configuration = try ConfigurationFile.parse(text, file: "f", environment: ["KEY": "0123456789abcdef0123"])
        let function = try #require(configuration.functions.first)
        #expect(function.function.arn == arn)
        #expect(function.timeout == .seconds(5))
        #expect(function.concurrency == 1)
        let found = problems(good + "\nfunctions: [{arn: \"\(arn):1\", url: f}]")
        #expect(found.count == 2)
        #expect(found.contains { $0.contains("functions[0].arn must be the ARN of a function without a qualifier") })
        #expect(found.contains { $0.contains("functions[0].url must be an http or https URL") })
    }

    @Test func schedulesHaveSettings() throws {
        let text = good.replacing("limits: {", with: "schedules: {missed: skip}\nlimits: {schedulesPerAccount: 7, ")
        let configuration = try ConfigurationFile.parse(text, file: "f", environment: ["KEY": "0123456789abcdef0123"])
        #expect(configuration.schedules.missed == .skip)
        #expect(configuration.schedules.schedulesPerAccount == 7)
        #expect(configuration.schedules.groupsPerAccount == 500)
        let found = problems(good + "\nschedules: {missed: last}")
        #expect(found == ["line 14: schedules.missed must be one of latest, all, skip"])
    }

    @Test func archivesHaveASetting() throws {
        let text = good + "\narchives: {gatherSeconds: 3}"
        let configuration = try ConfigurationFile.parse(text, file: "f", environment: ["KEY": "0123456789abcdef0123"])
        #expect(configuration.archiveGatheringTime == .seconds(3))
        let found = problems(good + "\narchives: {gatherSeconds: 601}")
        #expect(found == ["line 14: archives.gatherSeconds must be a whole number from 0 to 600"])
    }

    @Test func keptLettersHaveSettings() throws {
        let text =
            good + "\nstrictCompatibility: true\nkeptLetters: {enabled: false, retentionDays: 2, accountMegabytes: 5}"
        let read = try ConfigurationFile.parse(text, file: "f", environment: ["KEY": "0123456789abcdef0123"])
        #expect(!read.keptLetters.isEnabled && read.keptLetters.retention == .seconds(172_800))
        #expect(read.keptLetters.accountBytes == 5 << 20)
        let found = problems(good + "\nkeptLetters: {retentionDays: 0}")
        #expect(found == ["line 14: keptLetters.retentionDays must be a whole number from 1 to 365"])
    }

    @Test(arguments: ["enabled: true", "retentionDays: 30"])
    func strictCompatibilityRefusesToKeepLetters(setting: String) {
        let expected = "line 14: keptLetters needs `enabled: false`, because strictCompatibility keeps no new letters"
        #expect(problems(good + "\nkeptLetters: {\(setting)}\nstrictCompatibility: true") == [expected])
    }

    @Test func theAuditLogIsOnUnlessAFileSaysOtherwise() throws {
        let environment = ["KEY": "0123456789abcdef0123"]
        #expect(try ConfigurationFile.parse(good, file: "f", environment: environment).audit == .init())
        let text = good + "\naudit: {megabytes: 3, files: 2, events: true, enabled: false}"
        let audit = try ConfigurationFile.parse(text, file: "f", environment: environment).audit
        #expect(audit == .init(isEnabled: false, maximumBytes: 3 << 20, files: 2, hasEvents: true))
        #expect(problems(good + "\naudit: {file: log}") == ["line 14: audit.file must be an absolute path, not 'log'"])
    }

    @Test func anUnknownKeyIsRefusedWithASuggestion() {
        #expect(
            problems(good + "\nlisteneers: []") == ["line 14: listeneers is not a known key; did you mean 'listeners'?"]
        )
        #expect(problems(good + "\nzzz: 1") == ["line 14: zzz is not a known key"])
    }

    @Test func everyProblemIsListed() {
        let found = problems("data: /d\nlisteners: [{port: 99999}]\naccounts: [{id: 12}]\nlog: {level: loud}")
        #expect(found.contains { $0.contains("listeners[0].port must be a whole number from 0 to 65535") })
        #expect(found.contains { $0.contains("admin is missing") })
        #expect(found.contains { $0.contains("accounts[0].id must be an account's twelve digits") })
        #expect(found.contains { $0.contains("log.level must be one of") })
    }

    @Test(arguments: [
        (
            "port: 8080", "port: 9090", "line 7: admin takes 127.0.0.1:9090, which listeners has already"
        ),
        ("host: 127.0.0.1", "host: no such host", "must be a host's name or an IP address, not 'no such host'"),
        (
            "limits: {rulesPerBus: 2000}", "limits: {maximumClientBufferedBytes: 2000}",
            "line 12: limits maximumClientBufferedBytes must be at least maximumBodyBytes"
        ),
        (
            "limits: {", "regions: [\"x y\"]\nlimits: {",
            "line 12: regions must be names in lower case like us-east-1, not 'x y'"
        ),
        (
            "limits: {",
            "  - id: \"111122223333\"\n    keys: [{id: AKIAOTHER, secretEnvironment: KEY}]\nlimits: {",
            "line 12: accounts names account 111122223333 twice (first on line 9)"
        ),
    ])
    func whatIsWrongIsSaidWithItsLine(part: String, mistake: String, complaint: String) {
        let found = problems(good.replacing(part, with: mistake))
        #expect(found.contains { $0.contains(complaint) }, "\(found)")
    }

    @Test func listenersOfOnePortOnDifferentAddressesStandBesideEachOther() {
        let shared = good.replacing("port: 8080", with: "port: 9090\n    plainHTTP: true")
        #expect(problems(shared.replacing("127.0.0.1", with: "10.0.0.1")) == [])
        #expect(problems(shared.replacing("127.0.0.1", with: "0.0.0.0")).count == 1)
    }

    @Test func secretsMustBeThereAndLongEnough() {
        let short = good.replacing("secretEnvironment: KEY", with: "secret: short")
        #expect(problems(short).contains { $0.contains("at least 16 characters") })
        let missing = good.replacing("secretEnvironment: KEY", with: "secretEnvironment: NONE")
        #expect(problems(missing).contains { $0.contains("names a variable that is not set") })
    }

    @Test func whatIsNotYAMLIsSaid() {
        #expect(problems("a: [").first?.hasPrefix("it is not YAML") ?? false)
        #expect(problems("") == ["it is empty"])
    }

    @Test func distancesCountEdits() {
        #expect(Suggestion.distance("kitten", "sitting") == 3)
        #expect(Suggestion.closest(to: "prot", among: ["port", "host"]) == "port")
        #expect(Suggestion.closest(to: "pass", among: ["port", "host"]) == nil)
        #expect(Suggestion.closest(to: "listener", among: ["listeners", "limits"]) == "listeners")
        #expect(Suggestion.closest(to: "listen", among: ["LISTENER", "listeners"]) == "LISTENER")
        #expect(Suggestion.closest(to: "listen", among: ["listeners", "lis"]) == nil)
    }
}
