import EventModel
import SansIO

/// The lines that a worker adds to the log of one program, in the forms of AWS Lambda (spec: logs §7).
struct PlatformLines {
    /// How an invocation or an initialization has ended. An error that the handler reports is a success of the platform.
    enum Status: Equatable {
        case success
        case timeout
        case error(type: String)
    }

    private let settings: LogSettings
    private let version: String
    private let memorySize: Int
    /// When the initialization or the present invocation began.
    private var began: Duration = .zero
    /// How long the initialization took, until the first report has said so.
    private var initialization: Duration?
    private var isInitialized: Bool = false
    /// The last known value, because a program that has ended has none.
    private var usedMegabytes: Int = 0

    init(_ settings: LogSettings, version: String, memorySize: Int) {
        self.settings = settings
        self.version = version
        self.memorySize = memorySize
    }

    /// `elapsed` is the time since the program was started, here and below.
    mutating func start(_ id: String, elapsed: Duration, now: Timestamp) -> [String] {
        if !isInitialized { initialization = elapsed }
        isInitialized = true
        began = elapsed
        guard settings.isJSON else { return ["START RequestId: \(id) Version: \(version)"] }
        return event("platform.start", ["requestId": .string(id), "version": .string(version)], .info, now)
    }

    /// Says why the worker has failed a request.
    func failure(_ message: String, of id: String, now: Timestamp) -> [String] {
        guard settings.isJSON else { return [message] }
        let record: JSONObject = [
            "timestamp": .string(CivilTime(now).iso8601Milliseconds), "level": "ERROR", "requestId": .string(id),
            "message": .string(message),
        ]
        return [JSONValue.object(record).text]
    }

    /// Ends an invocation, or an initialization that has failed.
    mutating func end(_ id: String, _ status: Status, elapsed: Duration, megabytes: Int?, now: Timestamp) -> [String] {
        guard isInitialized else { return failedStart(status, elapsed: elapsed, now: now) }
        defer { initialization = nil }
        usedMegabytes = max(usedMegabytes, megabytes ?? 0)
        let duration: Duration = elapsed - began
        let billed: Int = max(1, Int((duration / Duration.milliseconds(1)).rounded(.up)))
        guard settings.isJSON else {
            var report: String = "REPORT RequestId: \(id)\tDuration: \(Self.milliseconds(duration)) ms"
            report += "\tBilled Duration: \(billed) ms\tMemory Size: \(memorySize) MB"
            report += "\tMax Memory Used: \(usedMegabytes) MB"
            if let initialization { report += "\tInit Duration: \(Self.milliseconds(initialization)) ms" }
            return ["END RequestId: \(id)", report + status.text]
        }
        var metrics: JSONObject = [
            "durationMs": .number(Self.milliseconds(duration)), "billedDurationMs": .integer(billed),
            "memorySizeMB": .integer(memorySize), "maxMemoryUsedMB": .integer(usedMegabytes),
        ]
        metrics["initDurationMs"] = initialization.map { .number(Self.milliseconds($0)) }
        var record: JSONObject = ["requestId": .string(id), "metrics": .object(metrics)]
        record.members += status.fields.members
        return event("platform.report", record, status == .success ? .info : .warn, now)
    }

    private func failedStart(_ status: Status, elapsed: Duration, now: Timestamp) -> [String] {
        let duration: String = Self.milliseconds(elapsed)
        guard settings.isJSON else { return ["INIT_REPORT Init Duration: \(duration) ms\tPhase: init" + status.text] }
        var record: JSONObject = [
            "initializationType": "on-demand", "phase": "init", "metrics": .object(["durationMs": .number(duration)]),
        ]
        record.members += status.fields.members
        return event("platform.initReport", record, .warn, now)
    }

    private func event(_ type: String, _ record: JSONObject, _ level: LogSettings.Level, _ now: Timestamp) -> [String] {
        guard level.reaches(settings.systemLevel) else { return [] }
        let event: JSONObject = [
            "time": .string(CivilTime(now).iso8601Milliseconds), "type": .string(type), "record": .object(record),
        ]
        return [JSONValue.object(event).text]
    }

    /// With two decimals.
    private static func milliseconds(_ duration: Duration) -> String {
        assert(duration >= .zero, "the clock is monotonic")
        let hundredths: Int = Int(duration / Duration.microseconds(10))
        return "\(hundredths / 100).\(hundredths / 10 % 10)\(hundredths % 10)"
    }
}

extension PlatformLines.Status {
    fileprivate var text: String {
        switch self {
        case .success: ""
        case .timeout: "\tStatus: timeout"
        case .error(let type): "\tStatus: error\tError Type: \(type)"
        }
    }

    fileprivate var fields: JSONObject {
        switch self {
        case .success: ["status": "success"]
        case .timeout: ["status": "timeout"]
        case .error(let type): ["status": "error", "errorType": .string(type)]
        }
    }
}
