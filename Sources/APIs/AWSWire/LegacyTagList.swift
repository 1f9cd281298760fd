import EventModel

extension TagList {
    package init(_ checker: inout ConstraintChecker, required: Bool = false, tooMany: AWSError) {
        self = TagDialect(tooMany: tooMany).read(&checker, required: required)
    }

    package func checked() throws(AWSError) -> [Tag] {
        try check()
        return tags
    }
}
