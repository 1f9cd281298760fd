import EventModel

extension EventStory {
    /// A place at which the event left a cell, or left what the asker may see.
    public struct Hop: Sendable, Equatable {
        /// What the question about a hop has produced.
        public enum Status: String, Sendable {
            /// The cell has told what its history has.
            case explained
            /// A policy keeps the rest from the asker.
            case hidden
            /// The cell did not respond in time, or refused the question.
            case unreachable
            /// The question has used up its hops or its time.
            case notFollowed
        }

        /// The ARN of the bus or queue.
        public var place: String
        /// What the question has produced.
        public var status: Status
        /// The most probable cause at this hop or after it.
        public var cause: Cause.Kind
        /// One more than the number of hops that lead here.
        public var depth: Int = 1

        var json: JSONValue {
            .object([
                "arn": .string(place), "status": .string(status.rawValue), "cause": .string(cause.rawValue),
                "depth": .integer(depth),
            ])
        }
    }
}

/// A cause with its importance.
struct Finding: Sendable, Equatable {
    /// The finding with the lowest rank is the cause of a story.
    var rank: Int
    var cause: EventStory.Cause
    /// The ARN of the later hop that the cause is about; nil if it is about this one.
    var place: String?
    var status: EventStory.Hop.Status = .explained
}

/// What is known of an event from one hop on.
struct HopReport: Sendable, Equatable {
    var status: EventStory.Hop.Status
    var finding: Finding
    /// The story there; the first line has the cause.
    var lines: [String]
    /// The hops that follow, depth first.
    var hops: [EventStory.Hop] = []
    /// The lines with only the nearest misses; nil if they are the same.
    var briefLines: [String]?

    /// The lines as part of the asker's story.
    func lines(under heading: String, isBrief: Bool) -> [String] {
        let shown: [String] = isBrief ? briefLines ?? lines : lines
        return status == .explained || shown.count > 1 ? [heading] + shown.map { "    \($0)" } : shown
    }

    /// A report that only says why there is no story.
    static func gap(_ status: EventStory.Hop.Status, _ text: String, advice: Prose) -> HopReport {
        // A part that should be there and is missing matters more than a delivery that succeeded.
        let rank = status == .unreachable ? 5 : 8
        let cause = EventStory.Cause(kind: .unknown, text: "\(text)", advice: advice)
        let finding = Finding(rank: rank, cause: cause, status: status)
        return HopReport(status: status, finding: finding, lines: [text])
    }

    /// The advice if this cell cannot learn more.
    static func askThere(_ id: String) -> Prose {
        "a node of that cell tells the rest: \(command: "busbar explain \(id)")"
    }
}
