import SansIO

extension FaultKind {
    /// Reads a list of faults from the command line: names separated by commas, `all` or `none`.
    ///
    /// - Parameter text: for example `loss,pause`.
    /// - Returns: the kinds in their usual order, or the first unknown word.
    public static func list(_ text: String) -> Result<[FaultKind], UnknownFault> {
        if text == "all" { return .success(allCases) }
        if text == "none" { return .success([]) }
        var chosen: Set<FaultKind> = []
        for word in text.split(separator: ",", omittingEmptySubsequences: false) {
            guard let kind = FaultKind(rawValue: String(word)) else {
                return .failure(UnknownFault(word: String(word)))
            }
            chosen.insert(kind)
        }
        return .success(allCases.filter(chosen.contains))
    }
}

/// A word that is not the name of a fault.
public struct UnknownFault: Error, Equatable, CustomStringConvertible {
    /// The word.
    public var word: String

    /// What is wrong, and the valid names.
    public var description: String {
        "\"\(word)\" is not a fault; valid: all, none, \(FaultKind.allCases.map(\.rawValue).joined(separator: ", "))"
    }
}

extension SimulationOptions {
    /// The options of a run in one line, which is enough to repeat it.
    public var summary: String {
        let minutes = duration.milliseconds / 60_000
        let hours = "\(minutes / 60) h" + (minutes % 60 == 0 ? "" : " \(minutes % 60) min")
        let isAll = faults == FaultKind.allCases
        let kinds = isAll ? "all" : faults.map(\.rawValue).joined(separator: ",")
        let edges = edges == 0 ? "" : "\(edges) leaves, "
        return "seed \(seed), \(nodes) nodes, \(edges)\(hours), faults \(kinds.isEmpty ? "none" : kinds)"
    }
}

extension SimulationReport {
    /// The progress of the run, in one line.
    public var progressLine: String {
        let minutes = elapsed.milliseconds / 60_000
        return "\(minutes / 60) h \(minutes % 60) min: \(events) events, \(network.sent) datagrams, "
            + "\(faults.values.reduce(0, +)) faults, settled \(settlings) times, \(violations.count) violations"
    }

    /// How often each kind of fault has started, in the order of ``FaultKind``.
    public var faultLine: String {
        let counts = FaultKind.allCases.compactMap { kind in faults[kind].map { "\(kind.rawValue) \($0)" } }
        return counts.isEmpty ? "none" : counts.joined(separator: ", ")
    }
}
