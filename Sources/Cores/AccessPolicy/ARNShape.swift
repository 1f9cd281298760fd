/// Finds the patterns of ARNs whose parts no resource of Busbar's services has.
enum ARNShape {
    /// The services whose ARNs have a region and an account.
    private static let regional: [String] = ["events", "kms", "lambda", "logs", "pipes", "scheduler", "sqs"]
    /// The resources of these services that have no account.
    private static let unowned: [String] = ["event-source/", "runtime:"]

    /// Why nothing matches the pattern, with the fix; nil if something may.
    static func fault(in pattern: String, variables: Bool) -> String? {
        let bytes: [UInt8] = Array(pattern.utf8)
        if bytes.starts(with: "http://".utf8) || bytes.starts(with: "https://".utf8) {
            return "it is a URL, and a queue needs its ARN"
        }
        let parts: [ArraySlice<UInt8>] =
            PolicyARN.parts(of: bytes, variables: variables)
            ?? bytes.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
        guard parts.count > 3 else { return nil }
        let service: String = String(decoding: parts[2], as: UTF8.self)
        if ServiceAlias.meansEvents(service) { return "EventBridge's service is events" }
        if service == "iam" || service == "sts" {
            return literalStart(of: parts[3]).isEmpty ? nil : "an ARN of \(service) has no region"
        }
        guard regional.contains(service), lacksRegionOrAccount(parts) else { return nil }
        return "an ARN of \(service) has a region and an account, as in arn:aws:\(service):*:*:…"
    }

    private static func lacksRegionOrAccount(_ parts: [ArraySlice<UInt8>]) -> Bool {
        // With too few parts, the resource stands where the region belongs.
        guard parts.count == 6 else { return literalStart(of: parts[3]).contains(UInt8(ascii: "/")) }
        // The universal targets of schedules.
        if parts[5].starts(with: "aws-sdk:".utf8) { return false }
        let start: ArraySlice<UInt8> = literalStart(of: parts[5])
        let isOpen: Bool = start.count < parts[5].count
        let mayBeUnowned: Bool = unowned.contains {
            start.starts(with: $0.utf8) || isOpen && $0.utf8.starts(with: start)
        }
        let hasUnowned: Bool = parts[2].elementsEqual("events".utf8) || parts[2].elementsEqual("lambda".utf8)
        return parts[3].isEmpty || parts[4].isEmpty && !(hasUnowned && mayBeUnowned)
    }

    /// What stands before the first wildcard or variable.
    private static func literalStart(of part: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        part.prefix { !"*?$".utf8.contains($0) }
    }
}

/// The names that people give the service `events`.
enum ServiceAlias {
    private static let ofEvents: [String] = ["cloudwatchevents", "cloudwatch-events", "event-bridge", "eventbridge"]

    static func meansEvents(_ service: String) -> Bool { ofEvents.contains(service.lowercased()) }
}
