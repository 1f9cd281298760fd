import ArgumentParser
import SansIO

/// The options that choose what a grant on a retained bus includes.
struct GrantLimitOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Share only the events that match this event pattern. It replaces the former one.",
            valueName: "json"
        )
    )
    var pattern: String?
    @Option(
        help: ArgumentHelp(
            "Remove a field, such as detail.customer.email, besides those that are hidden already. Can be repeated.",
            valueName: "field"
        )
    )
    var hide: [String] = []
    @Option(help: ArgumentHelp("Undo --hide for a field. Can be repeated.", valueName: "field"))
    var unhide: [String] = []
    @Option(
        help: ArgumentHelp(
            """
            Share only this field, such as detail.total. Can be repeated, and replaces the former list. Unlike --hide, it is safe \
            when fields are renamed or added.
            """,
            valueName: "field"
        )
    )
    var show: [String] = []
    @Flag(help: "Remove the pattern and the lists of fields that the grant has.")
    var everything: Bool = false

    var isGiven: Bool { pattern != nil || !(hide + unhide + show).isEmpty }

    func validate() throws {
        guard !everything || !isGiven else {
            throw ValidationError("--everything cannot be combined with --pattern, --hide, --unhide or --show.")
        }
        let hidden: [String] = try FieldPath.all(in: hide).flatMap(\.hiddenValues)
        for field in try FieldPath.all(in: unhide + show) where field.hiddenValues.contains(where: hidden.has) {
            throw ValidationError("The field \(field.name) cannot be both hidden and shared.")
        }
    }

    func request() throws -> LimitRequest {
        LimitRequest(
            pattern: try pattern.map(SubscriptionCommand.Create.compact),
            hide: try FieldPath.all(in: hide),
            unhide: try FieldPath.all(in: unhide),
            show: try FieldPath.all(in: show),
            removesAll: everything
        )
    }
}
