import AWSWire
import Authorization
import EventModel
import Functions
import Logs
import Router
import SansIO
import ServiceKit

/// Takes the output of deployed code from its workers, and writes it to the function's log group as its role (spec: logs §7).
extension FunctionService {
    private typealias Output = (
        version: String, stream: String, now: Int, dropped: Int, lines: [(time: Int, text: String)]
    )

    private static let times: ClosedRange<Int> = 0...1 << 47
    /// A worker's times are corrected if its clock differs by more.
    private static let toleratedSkew: Duration = .seconds(5)

    var writeOutput: DeclaredOperation {
        ofWorker("WriteFunctionOutput", "/output") { input -> Output in
            var lines: [(time: Int, text: String)] = []
            input.objects((input.list("Lines", length: 0...10_000) { _ in "…" } ?? [])[...], of: "Lines") { line in
                let time = line.integer("Time", required: true, range: Self.times) ?? 0
                lines.append((time, line.string("Text", required: true, length: 1...256 << 10) ?? ""))
            }
            return (
                Self.versionName(&input), input.string("Stream", required: true, length: 1...512) ?? "",
                input.integer("Now", required: true, range: Self.times) ?? 0,
                input.integer("Dropped", range: 0...1 << 40) ?? 0, lines
            )
        }
        .passing(roleUser) { [self] in [realRole(of: $0.address, version: $0.fields.version)] }
        .checking(Self.createGroup, Self.createStream, Self.putLines)
        .returning(write)
    }

    static func logGroup(in settings: JSONObject, _ function: FunctionAddress) -> String {
        let given = settings["LoggingConfig"]?.object?["LogGroup"]?.string
        return given.flatMap { $0.isEmpty ? nil : $0 } ?? "/aws/lambda/\(function.name)"
    }

    private func write(_ request: Request<FunctionAddress, Output>) throws(AWSError) -> JSONObject? {
        let (function, output, now) = (request.address, request.fields, request.call.now)
        let version = try stored(output.version, of: function).1
        let name = Self.logGroup(in: version.settings, function)
        guard LogGroup.isName(name), LogStream.isName(output.stream) else {
            throw .parameter("The name of the log group or of the log stream is not valid.")
        }
        let group = logs.groups.table.key(name, of: function.account, region: function.region)
        let stream = StreamAddress(group, output.stream)
        // The worker of a real role has passed it. Nothing limits a placeholder but the worker's own policies.
        if router.decider.role(version.role) == nil, let text = logDenial(at: stream, request) {
            return ["Problem": .string(text)]
        }
        let writer = LogWriter(role: version.role, session: function.name, for: function.arn, account: function.account)
        if let problem = logs.access.obstacle(for: writer, at: stream) { return ["Problem": .string(problem)] }
        let skew = now - Timestamp(milliseconds: Int64(output.now))
        let correction = skew > Self.toleratedSkew || skew < .zero - Self.toleratedSkew ? skew : .zero
        let accepted = LogEvent.acceptedTimes(at: now)
        for line in output.lines {
            logs.buffer.add(to: stream, by: writer) {
                let time = Timestamp(milliseconds: Int64(line.time)) + correction
                return LogEvent(time: accepted.contains(time) ? time : now, message: line.text)
            }
        }
        logs.buffer.note(dropped: output.dropped, in: stream, by: writer)
        return [:]
    }
}
