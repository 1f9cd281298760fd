import AWSWire
import EventModel
import HTTPTargets
import ServiceKit

extension Endpoints {
    /// AWS has no such settings, so Busbar's own service has these. They need the actions of the API destination itself.
    package var settingsOperations: [DeclaredOperation] {
        let update: DeclaredOperation = AWSOperation(
            "UpdateApiDestinationSettings",
            action: "events:UpdateApiDestination",
            on: resolver(.apiDestination),
            audit: .change("Name TimeoutSeconds RetryStatuses Concurrency ResetSettings")
        ) { checker -> SettingsChange in SettingsChange(&checker) }
        .run { [self] request, answer throws(AWSError) in
            try request.fields.validate(within: limits)
            changeSettings(of: request.address, request.fields.apply) { [self] result in
                answer(result.answer { output($0, of: request.address) })
            }
        }
        let describe: DeclaredOperation = AWSOperation<ResourceKey, Void>(
            "DescribeApiDestinationSettings",
            action: "events:DescribeApiDestination",
            on: resolver(.apiDestination),
            audit: .read
        )
        .returning(describeSettings)
        return [update, describe]
    }

    private func describeSettings(_ request: Request<ResourceKey, Void>) throws(AWSError) -> JSONObject? {
        guard let found: APIDestination = destination(request.address) else {
            throw AWSError(.resourceNotFound, "An api-destination '\(request.address.name)' does not exist.")
        }
        return output(found.settings, of: request.address)
    }

    private func output(_ settings: DestinationSettings, of key: ResourceKey) -> JSONObject {
        var effective: DestinationSettings = settings
        effective.timeoutSeconds = limits.timeoutSeconds(of: settings)
        effective.concurrency = limits.concurrency(of: settings)
        var highest: DestinationSettings = DestinationSettings()
        highest.timeoutSeconds = limits.maximumTimeoutSeconds
        highest.concurrency = limits.maximumConcurrency ?? DestinationSettings.concurrencyRange.upperBound
        return [
            "Name": .string(key.name), "Settings": settings.output, "Effective": effective.output,
            "Limits": highest.output,
        ]
    }
}

extension DestinationSettings {
    fileprivate var output: JSONValue {
        var object: JSONObject = [:]
        object["TimeoutSeconds"] = timeoutSeconds.map { .integer($0) }
        if !retryStatuses.isEmpty { object["RetryStatuses"] = .array(retryStatuses.map { .integer($0) }) }
        object["Concurrency"] = concurrency.map { .integer($0) }
        return .object(object)
    }
}

/// The settings that a request sets or resets. The others keep their values.
private struct SettingsChange {
    private let timeoutSeconds: Int?
    private let retryStatuses: [Int]?
    private let concurrency: Int?
    private let resets: [String]

    init(_ checker: inout ConstraintChecker) {
        // The error for a long timeout should name the operator's limit.
        timeoutSeconds = checker.integer("TimeoutSeconds", range: 1...Int(Int32.max))
        concurrency = checker.integer("Concurrency", range: DestinationSettings.concurrencyRange)
        let statuses: [JSONValue]? = checker.list("RetryStatuses", length: 0...DestinationSettings.statusRange.count)
        retryStatuses = statuses?.compactMap(\.integer)
        resets = checker.strings("ResetSettings", length: 0...3, element: 1...64) ?? []
        if retryStatuses?.count != statuses?.count { checker.mistyped("RetryStatuses", "a list of integers") }
    }

    func validate(within limits: DestinationLimits) throws(AWSError) {
        let isGiven: [String: Bool] = [
            "TimeoutSeconds": timeoutSeconds != nil, "RetryStatuses": retryStatuses != nil,
            "Concurrency": concurrency != nil,
        ]
        for name: String in resets {
            guard let isSet: Bool = isGiven[name] else {
                throw .validation(
                    "ResetSettings can name TimeoutSeconds, RetryStatuses and Concurrency, not '\(name)'."
                )
            }
            guard !isSet else { throw .validation("\(name) cannot be both set and reset.") }
        }
        if let status: Int = retryStatuses?.first(where: { !DestinationSettings.statusRange.contains($0) }) {
            throw .validation(
                "RetryStatuses must be from 300 to 499, not \(status). Statuses from 500 are always retried."
            )
        }
        try require("TimeoutSeconds", timeoutSeconds, atMost: limits.maximumTimeoutSeconds)
        try require("Concurrency", concurrency, atMost: limits.maximumConcurrency)
    }

    private func require(_ name: String, _ value: Int?, atMost limit: Int?) throws(AWSError) {
        guard let value, let limit, value > limit else { return }
        throw .validation("\(name) is \(value), but the operator allows at most \(limit) (endpoints.maximum\(name)).")
    }

    func apply(to settings: inout DestinationSettings) {
        if timeoutSeconds != nil || resets.contains("TimeoutSeconds") { settings.timeoutSeconds = timeoutSeconds }
        if concurrency != nil || resets.contains("Concurrency") { settings.concurrency = concurrency }
        if retryStatuses != nil || resets.contains("RetryStatuses") {
            settings.retryStatuses = Set(retryStatuses ?? []).sorted()
        }
    }
}
