import ArgumentParser
import EventModel
import InputFiles
import SansIO
import StackCalls
import TextFiles

struct BusCheckCommand: ParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "check",
        abstract: "Name the subscribers that sample events would break. Nothing is published.",
        discussion: """
            It compares the samples with the recent events of their type, and finds the filters, expressions and \
            grants that read a field which the samples lack or have with another type. If you may not list the \
            subscribers, you get their number.

            A file has one event, a list of events, or one event on each line. An event has source, detail-type and \
            detail, or is an entry of PutEvents. The exit status is 2 if a subscriber would break, and 1 if the check \
            has failed.
            """
    )

    @Argument(help: "The name or the ARN of the bus, of either kind.")
    var bus: String
    @Argument(help: "The files with the events. `-` is standard input.")
    var files: [String]
    @Option(help: "The source, if the files have only the details of events.")
    var source: String?
    @Option(help: "Their detail type.")
    var detailType: String?
    @Option(help: "The type of raw events, such as application/json. A list is then one event.")
    var contentType: String?
    @OptionGroup var options: ClientOptions

    func validate() throws {
        guard (source == nil) == (detailType == nil), source == nil || contentType == nil else {
            throw ValidationError("Give both --source and --detail-type, or --content-type, or none of them.")
        }
    }

    func run() throws {
        let events: [JSONValue] = try files.flatMap(values).map { .string(try event($0).text) }
        guard !events.isEmpty else { throw AdvisedFailure("The files have no events.") }
        let calls: SubscriptionCalls = try options.account()
        var input: JSONObject = [
            "bus": .string(try NamedBus(bus, calls).granting.identifier), "events": .array(events),
        ]
        input["contentType"] = contentType.map(JSONValue.string)
        let result: JSONObject = try calls.caller.call(.inspect, "TestEvents", input)
        options.show(result, as: CatalogText.check(result, events: events.count))
        for type in result.objects("newTypes") {
            let name: String = TerminalText.escaped(CatalogText.name(of: type))
            calls.warn(
                "the bus has no recent events of \(name) to compare with. If it replaces a type, check who reads that."
            )
        }
        if result["broken"] != 0 { throw ExitCode(2) }
    }

    private func values(in file: String) throws -> [JSONValue] {
        let bytes: [UInt8]
        do { bytes = try InputFile.bytes(at: file, limit: .document) } catch {
            throw AdvisedFailure("\(file) cannot be read: \(error.description)")
        }
        let lines: [ArraySlice<UInt8>] = JSONLines.split(bytes[...]).filter { $0.contains { $0 > 0x20 } }
        do { return elements(of: try JSONValue(parsing: bytes)) } catch let whole {
            do { return try lines.flatMap { elements(of: try JSONValue(parsing: Array($0))) } } catch {
                throw AdvisedFailure("\(file) is not JSON, nor JSON on each line: \(whole)")
            }
        }
    }

    private func elements(of value: JSONValue) -> [JSONValue] {
        guard contentType == nil else { return [value] }
        return value.array ?? (source == nil ? value.object?["Entries"]?.array : nil) ?? [value]
    }

    /// A sample as the API takes it.
    private func event(_ value: JSONValue) throws -> JSONValue {
        if let source, let detailType {
            return .object(["source": .string(source), "detail-type": .string(detailType), "detail": value])
        }
        guard contentType == nil, let entry = value.object, let source = entry["Source"] else { return value }
        var event: JSONObject = ["source": source]
        event["detail-type"] = entry["DetailType"]
        event["resources"] = entry["Resources"]
        do {
            event["detail"] = try entry["Detail"].map { try $0.string.map { try JSONValue(parsing: $0) } ?? $0 }
        } catch {
            throw AdvisedFailure("The Detail of an entry is not JSON: \(error)")
        }
        return .object(event)
    }
}
