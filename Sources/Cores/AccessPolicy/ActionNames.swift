import EventModel

/// The names of actions, to find those in policies that no request ever has.
enum ActionNames {
    /// Every action of a service. Requests of `sqs` with several messages have the actions of those with one.
    private static let complete: [String: [String]] = [
        "events": KnownActions.events.map { String($0.name.dropFirst(7)) }
            + words(
                """
                CreatePartnerEventSource DeletePartnerEventSource DescribePartnerEventSource \
                AllowVendedLogDeliveryForResource
                """
            ),
        "pipes": words(
            """
            CreatePipe DeletePipe DescribePipe ListPipes ListTagsForResource StartPipe StopPipe TagResource \
            UntagResource UpdatePipe
            """
        ),
        "scheduler": words(
            """
            CreateSchedule CreateScheduleGroup DeleteSchedule DeleteScheduleGroup GetSchedule GetScheduleGroup \
            ListScheduleGroups ListSchedules ListTagsForResource TagResource UntagResource UpdateSchedule
            """
        ),
        "sqs": words(
            """
            AddPermission CancelMessageMoveTask ChangeMessageVisibility CreateQueue \
            DeleteMessage DeleteQueue GetQueueAttributes GetQueueUrl ListDeadLetterSourceQueues \
            ListMessageMoveTasks ListQueueTags ListQueues PurgeQueue ReceiveMessage RemovePermission SendMessage \
            SetQueueAttributes StartMessageMoveTask TagQueue UntagQueue
            """
        ),
    ]

    /// Some actions of other services. Of these services, only what is nearly one of them counts as misspelt.
    private static let common = [
        "iam": ["PassRole"], "lambda": ["InvokeFunction", "InvokeFunctionUrl"],
        "sts": ["AssumeRole", "AssumeRoot", "TagSession"],
    ]

    private static func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }

    /// Whether no request has an action that a pattern of a policy names, and the action that was probably meant.
    static func fault(_ pattern: String) -> (isUnknown: Bool, meant: String?) {
        let parts = pattern.split(separator: ":", maxSplits: 1).map(String.init)
        guard parts.count == 2, !parts[0].contains(where: { "*?".contains($0) }) else { return (false, nil) }
        let service = parts[0].lowercased()
        guard let names = complete[service] ?? common[service] else {
            // Short names of services resemble each other.
            let meant = ["events", "scheduler", "lambda"].first { Suggestion.distance($0, service) == 1 }
            return (meant != nil, meant.map { "\($0):\(parts[1])" })
        }
        let program = GlobProgram(
            PolicyDocument.tokens(String(decoding: Bytes.lowercasedASCII(parts[1]), as: UTF8.self), variables: false)
        )
        let isKnown = names.contains { name in
            let lowered = Bytes.lowercasedASCII(name)
            return program.matches(lowered.span)
        }
        if isKnown { return (false, nil) }
        let meant = Suggestion.closest(to: parts[1], among: names)
        return (complete[service] != nil || meant != nil, meant.map { "\(service):\($0)" })
    }
}

extension PolicyAction {
    /// Why no request has this action; nil for an action that may exist.
    public var fault: String? {
        let (isUnknown, meant) = ActionNames.fault(name)
        return isUnknown ? PolicyAdvice.Warning.unknownAction(name, meant: meant).description : nil
    }
}
