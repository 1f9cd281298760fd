import AccessPolicy
import SansIO

/// What one `allow` says about the limits of a grant. What it does not name stays.
struct LimitRequest {
    var pattern: String?
    var hide: [FieldPath] = []
    var unhide: [FieldPath] = []
    var show: [FieldPath] = []
    var removesAll: Bool = false

    /// Nil without `--hide`.
    var hiding: GrantLimit? { GrantLimit(.hide, fields: hide.flatMap(\.hiddenValues)) }
    /// Nil without `--unhide`.
    var unhiding: GrantLimit? { GrantLimit(.hide, fields: unhide.flatMap(\.hiddenValues)) }

    /// The forms of limits that it can change.
    var forms: [GrantLimit.Form] {
        guard !removesAll else { return GrantLimit.Form.allCases }
        return (pattern == nil ? [] : [.only]) + ((hide + unhide + show).isEmpty ? [] : [.hide])
            + (show.isEmpty ? [] : [.show])
    }

    /// The limit of one of ``forms`` that takes the place of the present ones; nil for none.
    func limit(_ form: GrantLimit.Form, replacing present: [GrantLimit]) -> GrantLimit? {
        guard !removesAll else { return nil }
        switch form {
        case .only: return pattern.map { GrantLimit(.only, [$0]) }
        case .show: return GrantLimit(.show, fields: show.flatMap(\.shownValues))
        case .hide:
            let lifted: [String] = unhiding?.values ?? []
            // A hidden field within a shown one stays hidden.
            let hidden: [String] = present.filter { $0.form == .hide }.flatMap(\.values)
            let dropped: [String] = hidden.filter { value in
                lifted.has(value) || show.contains { EventLimit.Fields(like: [value]).reaches($0.name) }
            }
            // A name that stayed without its reading for arrays would be listed, and hide nothing of them.
            let kept: [String] = hidden.filter {
                !([$0] + FieldPath.arrayReadings(of: $0)).contains(where: dropped.has)
            }
            let values: [String] = (kept + (hiding?.values ?? [])).withoutRepeats
            return values.isEmpty ? nil : GrantLimit(.hide, stored: values)
        }
    }

    /// Throws if the resulting limits still withhold a field of `--unhide`.
    func checkUnhidden(under limits: [GrantLimit]) throws(AdvisedFailure) {
        for field in unhide {
            for limit in limits where limit.withholds(field) {
                throw AdvisedFailure(
                    "The field \(field.name) would stay hidden, because the grant includes \(limit.summary). Nothing was changed.",
                    limit.form == .show
                        ? "Repeat --show with all fields that it should have."
                        : "Give --unhide the name that hides it, and --hide the fields that should stay hidden."
                )
            }
        }
    }

    /// Likely mistakes that withhold more than is meant.
    func warnings(with sample: FieldSample) -> [String] {
        let ofHidden: [String] = hide.filter { FieldPath.frame.contains($0.name) }.map {
            "An event of PutEvents cannot lose its \($0.name), so this grant includes only raw events."
        }
        return ofHidden
            + show.compactMap { field in
                guard field.name.contains(/^(Data|Metadata)\./) else {
                    return sample.doubt(about: field, values: [field.name])
                }
                return "\(field.name) is taken as it is. Write a field without Data, and metadata as @metadata.KEY."
            }
    }
}
