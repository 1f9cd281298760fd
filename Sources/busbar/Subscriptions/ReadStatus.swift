/// What a read says on standard error.
struct ReadStatus {
    let showsProgress: Bool
    private var count: Int = 0
    /// An estimate of the count at the end.
    private var expected: Int = 0
    private var lastNote: String?

    init(showsProgress: Bool) { self.showsProgress = showsProgress }

    mutating func add(_ events: Int) {
        count += events
        show()
    }

    mutating func expect(_ more: Int) {
        expected = count + more
        show()
    }

    /// Says a text once for as long as it holds.
    mutating func note(_ text: String?) {
        defer { lastNote = text }
        guard let text, text != lastNote else { return }
        say(text)
        show()
    }

    func end() { say("Read \(ShortText.count(count, "event")).") }

    private func say(_ text: String) {
        if showsProgress { StandardStreams.replaceErrorLine(with: "") }
        CommandOutput.note(text)
    }

    private func show() {
        guard showsProgress else { return }
        let rest: String = expected > count ? " of about \(expected) (\(count * 100 / expected) %)" : ""
        StandardStreams.replaceErrorLine(with: ShortText.count(count, "event") + rest)
    }
}
