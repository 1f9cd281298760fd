import ArgumentParser
import EventModel
import Foundation
import RetainedModel
import SansIO
import StackCalls
import TextFiles

struct BusPublishCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "publish",
        abstract: "Publish events to a retained bus.",
        discussion: """
            With --source and --detail-type, the data is the detail of an event with the classic envelope. With \
            --content-type, subscribers get it as it is. For a classic bus, use `aws events put-events`.
            """
    )

    @Argument(help: "The name or the ARN of the bus.")
    var bus: String
    @Argument(help: "The data of each event. `-` reads one event from each line of standard input, until that ends.")
    var data: [String] = []
    @Option(help: ArgumentHelp("A file with the data of one event.", valueName: "path"))
    var file: String?
    @Option(help: "The source of the events.")
    var source: String?
    @Option(help: "Their detail type.")
    var detailType: String?
    @Option(help: "The type of raw events, such as application/json or application/octet-stream.")
    var contentType: String?
    @Option(help: ArgumentHelp("Metadata of raw events. Can be repeated.", valueName: "key=value"))
    var metadata: [String] = []
    @Option(help: "The group within which subscribers keep the order.")
    var group: String?
    @Option(
        help: ArgumentHelp("For one event: the bus drops another with this ID within five minutes.", valueName: "id")
    )
    var deduplicationId: String?
    @OptionGroup var options: ClientOptions

    private static let entriesPerCall: Int = 100
    /// Leaves room for Base64 and escapes. A larger event has a call of its own.
    private static let bytesPerCall: Int = 256 << 10

    func validate() throws {
        guard contentType == nil ? source != nil && detailType != nil : source == nil && detailType == nil else {
            throw ValidationError("Give either --source and --detail-type, or --content-type.")
        }
        guard data.isEmpty != (file == nil) else {
            throw ValidationError("Give either the data of the events or --file.")
        }
        guard data.count == 1 || !data.contains("-") else { throw ValidationError("`-` must be the only data.") }
        guard metadata.isEmpty || contentType != nil else { throw ValidationError("--metadata needs --content-type.") }
        guard metadata.allSatisfy({ $0.contains("=") }) else { throw ValidationError("--metadata takes KEY=VALUE.") }
        guard deduplicationId == nil || data.count <= 1 && data != ["-"] else {
            throw ValidationError("--deduplication-id is for one event, because the bus would drop the others.")
        }
    }

    func run() throws {
        let entries: [JSONValue] = try payloads().map(entry)
        let calls: SubscriptionCalls = try options.account(in: ARN(bus)?.region)
        let arn: RetainedBusARN = try NamedBus(bus, calls, prefersRetained: true).retained(for: "`bus publish`", calls)
        var results: [JSONObject] = []
        var failure: CallFailure?
        do throws(CallFailure) {
            for batch in Self.batches(of: entries) {
                let input: JSONObject = ["EventBusArn": .string(arn.description), "Entries": .array(batch)]
                let output: JSONObject = try calls.caller.call(
                    .eventsV2,
                    contentType == nil ? "PutEvents" : "PutRawEvents",
                    input
                )
                results += output["Entries"]?.array?.compactMap(\.object) ?? []
            }
        } catch {
            failure = error
        }
        if failure == nil || !results.isEmpty {
            options.show(
                ["events": .array(results.map(Self.json))],
                as: results.enumerated().map { Self.line($1, number: $0 + 1) }
            )
        }
        if let failure {
            guard !results.isEmpty else { throw failure }
            throw AdvisedFailure("The call from event \(results.count + 1) on has failed: \(failure)")
        }
        let refused: Int = results.count { $0["ErrorCode"] != nil }
        guard refused == 0 else {
            throw AdvisedFailure("The bus has refused \(refused) of \(ShortText.count(results.count, "event")).")
        }
    }

    private func payloads() throws -> [[UInt8]] {
        if let file {
            do { return [Array(try Data(contentsOf: URL(fileURLWithPath: file)))] } catch {
                throw AdvisedFailure("\(file) cannot be read: \(error.localizedDescription)")
            }
        }
        guard data == ["-"] else { return data.map { Array($0.utf8) } }
        let input: [UInt8] = Array(try FileHandle.standardInput.readToEnd() ?? Data())
        return JSONLines.split(input[...]).map(Array.init)
    }

    private func entry(_ payload: [UInt8]) throws -> JSONValue {
        var system: JSONObject = [:]
        system["ContentType"] = contentType.map(JSONValue.string)
        system["EventGroupId"] = group.map(JSONValue.string)
        system["DeduplicationId"] = deduplicationId.map(JSONValue.string)
        var entry: JSONObject = ["SystemMetadata": .object(system)]
        if let source, let detailType {
            guard let detail = String(validating: payload, as: UTF8.self) else {
                throw ValidationError("A detail must be JSON in UTF-8. For other data, use --content-type.")
            }
            return .object(
                entry.adding(["Source": .string(source), "DetailType": .string(detailType), "Detail": .string(detail)])
            )
        }
        var pairs: JSONObject = [:]
        for pair in metadata {
            let key: Substring = pair.prefix { $0 != "=" }
            pairs[String(key)] = .string(String(pair.dropFirst(key.count + 1)))
        }
        entry["Data"] = .string(Base64.encode(payload))
        if !metadata.isEmpty { entry["Metadata"] = .object(pairs) }
        return .object(entry)
    }

    private static func batches(of entries: [JSONValue]) -> [[JSONValue]] {
        var batches: [[JSONValue]] = []
        var bytes: Int = 0
        for entry in entries {
            let size: Int = entry.bytes.count
            if batches.last?.count ?? entriesPerCall == entriesPerCall || bytes + size > bytesPerCall {
                batches.append([])
                bytes = 0
            }
            batches[batches.count - 1].append(entry)
            bytes += size
        }
        return batches
    }

    private static func json(_ result: JSONObject) -> JSONValue {
        guard let id = result["EventId"] else {
            return .object(["code": result["ErrorCode"] ?? .null, "message": result["ErrorMessage"] ?? .null])
        }
        let isDuplicate: Bool = result["SuccessCode"] == "DEDUPLICATED"
        return .object(["id": id, "sequence": .integer(sequence(of: result)), "isDuplicate": .bool(isDuplicate)])
    }

    private static func line(_ result: JSONObject, number: Int) -> String {
        guard let id = result["EventId"]?.string else {
            return "Event \(number) was refused: \(result["ErrorMessage"]?.string ?? "")"
        }
        let verb: String = result["SuccessCode"] == "DEDUPLICATED" ? "Dropped as a duplicate of" : "Published"
        return "\(verb) \(id), sequence \(sequence(of: result))"
    }

    private static func sequence(of result: JSONObject) -> Int {
        result["SequenceNumber"]?.string.flatMap { Int($0) } ?? 0
    }
}
