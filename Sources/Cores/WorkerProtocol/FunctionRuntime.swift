/// The families of runtimes that a worker can start.
package enum FunctionRuntime: String, CaseIterable, Sendable {
    case python = "python3."
    case node = "nodejs"
    case provided = "provided"

    /// Reads an identifier such as `python3.12`. Any version is accepted, because the worker's host decides which one runs.
    package init?(_ identifier: String) {
        guard identifier.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || $0 == ".") }),
            let family = Self.allCases.first(where: { identifier.hasPrefix($0.rawValue) })
        else { return nil }
        self = family
    }
}
