import EventModel

extension ServiceTarget {
    static func action(on arn: ARN) -> String? { TargetService.of(arn)?.action }
}
