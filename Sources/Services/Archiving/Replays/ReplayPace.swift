/// How long replays pause between two parts, so that they use only what live events leave.
struct ReplayPace {
    /// The present pause; zero while there are no live events.
    private(set) var pause = Duration.zero
    private let settings: ReplaySettings

    init(_ settings: ReplaySettings) { self.settings = settings }

    /// Doubles the pause if live events have to wait, and halves it otherwise. It ends when there are no live events.
    mutating func note(isBusy: Bool, hasLiveEvents: Bool) {
        if isBusy {
            pause = min(max(settings.pause, pause * 2), settings.longestPause)
        } else {
            pause = pause > settings.pause ? max(settings.pause, pause / 2) : hasLiveEvents ? settings.pause : .zero
        }
    }
}
