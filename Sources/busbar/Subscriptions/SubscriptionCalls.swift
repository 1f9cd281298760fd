import ArgumentParser
import EventModel
import Foundation
import NodeSettings
import SansIO
import StackCalls
import StackClient
import StackResources

/// The options of the commands that change a subscription or the permission for one.
struct SubscriptionChangeOptions: ParsableArguments {
    @Flag(help: "Print the calls that would change something, and make none of them.")
    var dryRun: Bool = false
    @OptionGroup var common: ClientOptions

    func calls(in otherRegion: String? = nil) throws -> SubscriptionCalls {
        try common.account(in: otherRegion, isDryRun: dryRun)
    }
}

extension ClientOptions {
    func account(in otherRegion: String? = nil, isDryRun: Bool = false) throws -> SubscriptionCalls {
        try account(at: connect(region: otherRegion), isDryRun: isDryRun)
    }

    func account(at connection: StackConnection, isDryRun: Bool = false) throws -> SubscriptionCalls {
        let site: ResourceSite = try site(at: connection)
        guard let account = AccountID(site.account) else {
            throw AdvisedFailure("The response to GetCallerIdentity names no valid account.")
        }
        return SubscriptionCalls(
            caller: site.caller,
            account: account,
            region: site.region,
            isDryRun: isDryRun,
            isJSON: json
        )
    }
}

/// Prints one JSON object, of which a first member can appear long before the others.
final class ResultPrinter {
    private var isOpen: Bool = false

    /// Writes a member that must not be lost if the command fails or is interrupted.
    func begin(with name: String, _ value: JSONValue) {
        print(JSONValue.object([name: value]).text.dropLast(), terminator: "")
        fflush(nil)
        isOpen = true
    }

    /// The object must have a member.
    func end(with object: JSONObject) {
        let text: String = TerminalText.json(JSONValue.object(object).text.utf8)
        print(isOpen ? ",\(text.dropFirst())" : text)
        isOpen = false
    }

    /// Completes the object of a command that has failed.
    func close() {
        if isOpen { print("}") }
        isOpen = false
    }
}

/// The calls of an account in one region. Each change is printed, and a dry run makes none.
struct SubscriptionCalls {
    let caller: any AWSCaller
    let account: AccountID
    let region: String
    let isDryRun: Bool
    /// Whether each printed line is a JSON object. The calls are then printed only in a dry run.
    let isJSON: Bool
    let printer = ResultPrinter()

    /// The ARN of a resource of this account.
    func arn(_ service: String, _ resource: String) -> String {
        "arn:\(ARN.partition(of: region)):\(service):\(service == "iam" ? "" : region):\(account):\(resource)"
    }

    /// Nil if the resource does not exist.
    func read(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject? {
        do { return try caller.call(service, operation, input) } catch {
            guard error.kind == .missing else { throw error }
            return nil
        }
    }

    /// The elements of a list in the first page of a response.
    func list(_ service: StackService, _ operation: String, _ input: JSONObject, _ field: String) throws(CallFailure)
        -> [JSONValue]
    {
        try read(service, operation, input)?[field]?.array ?? []
    }

    /// The first field of `input` names the resource. The output of a dry run is empty.
    @discardableResult
    func change(_ service: StackService, _ operation: String, _ input: JSONObject) throws(CallFailure) -> JSONObject {
        let action: String = "\(service == .inspect ? "busbar" : service.signingName):\(operation)"
        if isDryRun {
            show(
                ["action": .string(action), "input": .object(input)],
                as: ["\(action) \(JSONValue.object(input).text)"]
            )
            return [:]
        }
        let call: String = "\(action) \(input.members.first?.value.string ?? "")"
        let output: JSONObject
        do { output = try caller.call(service, operation, input) } catch {
            throw CallFailure(error.kind, code: error.code, "\(error.message) (in \(call))")
        }
        if let entry = output["FailedEntries"]?.array?.first?.object {
            let message: String = "\(entry["ErrorMessage"]?.string ?? "An entry has failed.") (in \(call))"
            throw CallFailure(.refused, code: entry["ErrorCode"]?.string ?? "", message)
        }
        if !isJSON { print(call) }
        return output
    }

    /// Prints the last lines of a command.
    func conclude(_ lines: String..., result: JSONObject = [:]) { conclude(lines: lines, result: result) }

    func conclude(lines: [String], result: JSONObject) {
        let shown: [String] = isDryRun ? ["This was a dry run. Nothing was changed."] : lines
        show(result.adding(["message": .string(shown.joined(separator: " "))]), as: shown)
    }

    func show(_ object: JSONObject, as lines: [String]) {
        if isJSON { printer.end(with: object) } else { CommandOutput.show(lines) }
    }

    /// The error about a subscription that the account does not have.
    func missing(subscription name: String, to bus: String? = nil) -> AdvisedFailure {
        let advice: [String] = ResourceSearch(caller).advice(on: name, expecting: [.subscription])
        let general: String = "See `busbar subscription list`, or check --profile and --region."
        let absence: String =
            "Account \(account) has no subscription \(name)\(bus.map { " to \($0)" } ?? "") in \(region)."
        return AdvisedFailure(lines: [absence] + (advice.isEmpty ? [general] : advice))
    }

    func warn(_ text: String) { CommandOutput.note("warning: \(text)") }

    /// Reads and writes a policy with its expected version, and begins again if another client has changed it in between.
    func untilCurrent<Result>(_ edit: () throws -> Result) throws -> Result {
        for _ in 1..<20 {
            do { return try edit() } catch let failure as CallFailure
                where ["PreconditionFailedException", "ConflictException"].contains(failure.code)
            {
                continue
            }
        }
        return try edit()
    }
}

extension CallFailure {
    /// Whether the policy of the resource has refused the call, rather than one of the caller or a guardrail.
    var isDeniedByResource: Bool { kind == .denied && message.contains("resource-based policy") }

    /// Whether the caller may not make the call, or the node is too old to have it.
    var isUnavailable: Bool {
        kind == .denied && code.hasBytePrefix("AccessDenied") || code == "UnknownOperationException"
    }
}
