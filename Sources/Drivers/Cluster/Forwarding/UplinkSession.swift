import EventModel
import Membership
import PeerProtocol
import SansIO

/// One open uplink: a channel over which both sides send numbered requests and answers.
///
/// Each side sends a ping after it has received nothing for a while, and closes the channel if nothing comes back,
/// because a lost connection does not report itself. A long message on a slow link does not count as silence in either
/// direction: the side that sends it may read nothing in the meantime.
public final class UplinkSession {
    /// The settings of a session.
    public struct Settings {
        /// The time without messages after which a ping is sent. Default 15 s.
        public var pingAfter = Duration.seconds(15)
        /// The time without messages after which the channel is closed. Default 45 s.
        public var closeAfter = Duration.seconds(45)
        /// The number of unsent bytes above which requests are refused. Default 8 MB.
        public var unsentBytes = 8 << 20
        /// The maximum number of simultaneous requests of the other side; more are refused. Default 1,024.
        public var questions = 1_024
        /// How long the other side may take to send its greeting. Default 30 s.
        public var greetingTimeout = Duration.seconds(30)
        /// The limits for messages.
        public var limits = FrameLimits()
        /// Nil for a session that offers no terms, and uses only the usual form of messages.
        let economy: UplinkEconomy?

        /// The defaults.
        public init(economy: UplinkEconomy? = nil) {
            self.economy = economy
        }
    }

    /// A request that waits for its answer.
    private struct Question {
        let completion: (Result<PeerReply, PeerLinkError>) -> Void
        var timer: TimerToken
        var wait: LinkProgress.Wait
        /// The total number of bytes given to the channel, up to the end of the request.
        let end: Int
    }

    /// The node at the other end.
    public let peer: NodeIdentity
    /// The identity in its certificate.
    public var identity: CertificateIdentity { channel.identity }
    /// Whether another session should replace this one, because certificates have changed and this session uses the
    /// former ones.
    var isRetired: Bool { channel.isRetired }
    /// Bytes that wait to be sent.
    var unsentBytes: Int { channel.unsentBytes }
    /// Called with the greeting of the other side.
    var onGreeting: ((UplinkGreeting) -> Void)?
    /// The last greeting of the other side, the process that has sent it, and the address that it has dialled from.
    private(set) var greeting: UplinkGreeting?
    private(set) var process: UplinkProcess?
    var address: String = ""
    /// The number of the last ping.
    var pings: UInt64 { lastPing.number }
    /// Called with the number of each ping that is answered.
    var onPong: ((UInt64) -> Void)?
    /// Called with the claim that the other side knows instead of the one that it received from this side.
    var onHeldClaim: ((EdgePresence) -> Void)?
    /// Called with the accounts that the cell at the other end hosts.
    var onHosting: (([AccountID]) -> Void)?
    /// Called when the other side asks for a report.
    var onReportRequest: (() -> Void)?
    /// Called once, when the session has ended.
    var onEnd: ((PeerLinkError?) -> Void)?
    /// Carries the tunnels on this session; nil once it has ended.
    var multiplexer: (any UplinkMultiplexer)?
    /// Whether no request and no tunnel is open.
    var isIdle: Bool { questions.isEmpty && answering == 0 && multiplexer?.isBusy != true }
    /// Nil without an economy.
    let wire: UplinkWire?

    private let channel: any PeerChannel
    private let clock: any ClockPort
    private let settings: Settings
    private weak var handler: (any PeerFrameHandler)?
    private var questions: [UInt64: Question] = [:]
    private var lastNumber: UInt64 = 0
    /// The total number of bytes given to the channel, including the maximum that it adds to each message.
    private(set) var givenBytes = 0
    private static let framing = 16
    /// How often ``watch()`` has run since the last complete message, and since the last byte. Time is not used,
    /// because a clock may be set in the meantime.
    private var silence = (ofMessages: 1, ofBytes: 1)
    private var receivedBytes = 0
    /// The bytes that wait to be sent, as ``watch()`` and ``attend()`` see them.
    private var progress = (ofWatch: SendProgress(), ofAttention: SendProgress())
    private var attention: LinkAttention
    private var link: LinkProgress = LinkProgress()
    /// How many of the given bytes are known to have arrived, and how many were given before the last ping.
    private var confirmedBytes: (now: Int, byPong: Int) = (0, 0)
    private var attendedBytes = 0
    private var isAttending = false
    /// The last ping, and how often ``watch()`` has run since then.
    private var lastPing = (number: UInt64(0), sentAt: Timestamp.zero, watches: 0)
    /// How far the clock of the other side is ahead; nil until it answers a ping with its time.
    private(set) var clockSample: ClockSample?
    /// On a metered link: how many more runs of ``watch()`` are skipped, unless further bytes arrive.
    private var rest: (watches: Int, receivedBytes: Int) = (0, 0)
    /// How many runs a metered link may go without a comparison of the clocks.
    private static let watchesPerClockCheck: Int = 40
    private var answering = 0
    private var closesAfterAnswers = false
    private(set) var isOpen = true

    init(
        _ channel: any PeerChannel,
        peer: NodeIdentity,
        clock: any ClockPort,
        settings: Settings,
        handler: (any PeerFrameHandler)?
    ) {
        self.channel = channel
        self.peer = peer
        self.clock = clock
        self.settings = settings
        self.handler = handler
        attention = LinkAttention(now: clock.now)
        wire = settings.economy.map { UplinkWire($0, clock: clock) }
    }

    /// Starts to receive messages.
    func start() {
        channel.onClose = { [weak self] in
            guard let self else { return }
            end($0, unsentBytes: channel.unsentBytes)
        }
        channel.onMessage = { [weak self] in self?.take($0) }
        if let wire { send(wire.offer) }
        watch()
    }

    /// Sends what this side hosts.
    func greet(_ greeting: UplinkGreeting, from process: UplinkProcess) {
        send(ChannelMessage(.greeting, number: process.number(at: clock.uptime), body: greeting.encoded))
    }

    /// Tells the other side which of its claims this side knows instead of the one in its greeting.
    func tell(held: EdgePresence) {
        send(ChannelMessage(.heldClaim, body: UplinkGreeting(accounts: [], presence: held).encoded))
    }

    /// Tells the other side which accounts this cell hosts.
    ///
    /// - Parameter accounts: the bytes of an ``UplinkGreeting``, which many sessions may send.
    func tell(hosting accounts: [UInt8]) {
        send(ChannelMessage(.hosting, body: accounts))
    }

    /// Sends a request, which is a question or an inquiry; completes on a later turn. It fails after `timeout` without progress.
    func ask(
        _ body: [UInt8],
        kind: ChannelMessage.Kind = .question,
        timeout: Duration,
        completion: @escaping (Result<PeerReply, PeerLinkError>) -> Void
    ) {
        guard isOpen, channel.unsentBytes <= settings.unsentBytes else {
            let error =
                isOpen
                ? PeerLinkError(.overloaded, "Too many bytes are waiting on the uplink of \(peer).")
                : PeerLinkError(.closed, "The uplink of \(peer) is closed.")
            _ = clock.schedule(after: .zero, for: .node) { completion(.failure(error)) }
            return
        }
        lastNumber += 1
        let number = lastNumber
        let timer = clock.schedule(after: timeout, for: .node) { [weak self] in self?.review(number, round: 0) }
        let wait = LinkProgress.Wait(timeout: timeout, began: clock.elapsed)
        let bytes = encode(ChannelMessage(kind, number: number, body: body))
        // The request is recorded first, because the channel may close while it accepts the message.
        let end = givenBytes + bytes.count + Self.framing
        questions[number] = Question(completion: completion, timer: timer, wait: wait, end: end)
        send(bytes)
        attend()
    }

    /// Fails a request whose timeout has passed, unless it or its answer may still be on the way.
    private func review(_ number: UInt64, round: Int) {
        guard var question = questions[number] else { return }
        if channel.receivedBytes != attendedBytes { noteArrival() }
        // While a long message arrives, the other side sends only its regular pings. A slow link carries 1 KB a second.
        let hidden = Duration.seconds(max(0, givenBytes - confirmedBytes.now - 4_096) >> 10)
        let grace = link.allowance + min(hidden, settings.pingAfter * 2)
        let verdict = link.judge(&question.wait, grace: grace, now: clock.elapsed)
        guard verdict == .wait || verdict == .probe else {
            let text =
                verdict == .stalled ? "No response on the uplink, which is silent." : "No response on the uplink."
            return answer(number, .failure(PeerLinkError(.timedOut, text, mayHaveArrived: true)))
        }
        question.timer = clock.schedule(after: .milliseconds(round < 10 ? 20 : 500), for: .node) { [weak self] in
            self?.review(number, round: round + 1)
        }
        questions[number] = question
        if verdict == .probe { ping() }
    }

    /// How much longer than a fast link this one may be silent.
    var allowance: Duration { link.allowance }

    /// Records a round trip that was measured before the session began.
    func assume(roundTrip: Duration) { link.measured(roundTrip: roundTrip) }

    /// Whether something has arrived within a time, or longer ago on a slow link.
    func wasHeard(within time: Duration) -> Bool { link.silence(at: clock.elapsed) < time + link.allowance }

    func send(_ message: ChannelMessage) {
        send(encode(message))
    }

    private func encode(_ message: ChannelMessage) -> [UInt8] { wire?.encode(message) ?? message.encoded }

    private func send(_ bytes: [UInt8]) {
        givenBytes += bytes.count + Self.framing
        progress.ofWatch.add(bytes.count)
        progress.ofAttention.add(bytes.count)
        channel.send(bytes)
    }

    /// Ends the session; messages that were given to the channel are sent if possible.
    func close() {
        channel.close()
        end(nil)
    }

    /// Ends the session after another one of the same node has replaced it. If the session is retired, the answers to
    /// its open requests are awaited first; otherwise the node has lost the connection and will not answer.
    func closeAfterAnswers() {
        guard isRetired, !isIdle else { return close() }
        closesAfterAnswers = true
        multiplexer?.sessionWasReplaced()
    }

    /// Ends a replaced session after its last request and tunnel.
    func closeIfFinished() {
        if closesAfterAnswers, isIdle { close() }
    }

    private func answer(_ number: UInt64, _ result: Result<PeerReply, PeerLinkError>) {
        guard let question = questions.removeValue(forKey: number) else { return }
        clock.cancel(question.timer)
        question.completion(result)
        closeIfFinished()
    }

    private func take(_ bytes: [UInt8]) {
        silence.ofMessages = 0
        noteArrival()
        let message: ChannelMessage?
        do throws(FrameError) {
            if let wire {
                message = try wire.decode(bytes, limits: settings.limits)
            } else {
                message = try ChannelMessage.decode(bytes, limits: settings.limits)
            }
        } catch {
            return breakOff("The other side of the uplink sent an invalid message: \(error).")
        }
        rest = (wire?.restingWatches ?? 0, channel.receivedBytes)
        guard let message else { return }
        switch message.kind {
        case .terms: break
        case .reportRequest: onReportRequest?()
        case .greeting:
            guard let greeting = try? UplinkGreeting(decoding: message.body) else {
                return breakOff("The other side of the uplink sent an invalid greeting.")
            }
            (self.greeting, process) = (greeting, process ?? UplinkProcess(number: message.number, now: clock.uptime))
            onGreeting?(greeting)
        case .heldClaim:
            guard let held = try? UplinkGreeting(decoding: message.body) else {
                return breakOff("The other side of the uplink sent an invalid claim.")
            }
            if let presence = held.presence { onHeldClaim?(presence) }
        case .hosting:
            guard let hosting = try? UplinkGreeting(decoding: message.body) else {
                return breakOff("The other side of the uplink sent an invalid list of accounts.")
            }
            onHosting?(hosting.accounts)
        case .question, .inquiry: takeQuestion(message)
        case .answer:
            confirmedBytes.now = max(confirmedBytes.now, questions[message.number]?.end ?? 0)
            answer(message.number, .success(PeerReply(status: 200, body: message.body, identity: identity)))
        case .ping:
            // Earlier releases send no time and ignore it.
            var time: [UInt8] = []
            time.appendInteger(clock.wall.milliseconds)
            send(ChannelMessage(.pong, number: message.number, body: time))
        case .pong:
            link.answered(probe: message.number, at: clock.elapsed)
            if message.number == lastPing.number { confirmedBytes.now = max(confirmedBytes.now, confirmedBytes.byPong) }
            compareClocks(message)
            onPong?(message.number)
        case .tunnel:
            do throws(FrameError) {
                if let frame = try TunnelFrame.decode(message.body) { multiplexer?.receive(frame, on: message.number) }
            } catch {
                breakOff("The other side of the uplink sent an invalid tunnel frame: \(error).")
            }
        }
    }

    private func takeQuestion(_ message: ChannelMessage) {
        guard let handler, answering < settings.questions else {
            let refusal = VerdictFrame(status: .notServing, pressure: .max, message: "too many questions at a time")
            send(ChannelMessage(.answer, number: message.number, body: refusal.encoded()))
            return
        }
        answering += 1
        let take = message.kind == .inquiry ? handler.explain : handler.answer
        take(message.body, identity) { [weak self] answer in
            guard let self else { return }
            answering -= 1
            guard isOpen else { return }
            send(ChannelMessage(.answer, number: message.number, body: answer))
            closeIfFinished()
        }
    }

    /// How long the other side has been silent although it was asked for an answer; nil while it answers in time.
    var silentFor: Duration? {
        channel.receivedBytes == attendedBytes ? attention.silence(at: clock.now, grace: link.allowance) : nil
    }

    private func noteArrival() {
        attention.heard(at: clock.now)
        link.heard(at: clock.elapsed)
        attendedBytes = channel.receivedBytes
    }

    /// Looks every other second whether the link is alive, while a request waits for its answer.
    private func attend() {
        guard !isAttending else { return }
        isAttending = true
        _ = clock.schedule(after: LinkAttention.patience, for: .node) { [weak self] in
            guard let self, isOpen else { return }
            isAttending = false
            let isSendingOn = progress.ofAttention.look(unsentBytes: channel.unsentBytes)
            if channel.receivedBytes != attendedBytes || isSendingOn { noteArrival() }
            guard !questions.isEmpty else { return }
            if attention.mayDoubt(at: clock.now) { ping() }
            attend()
        }
    }

    private func watch() {
        _ = clock.schedule(after: settings.pingAfter, for: .node) { [weak self] in
            guard let self, isOpen else { return }
            for release in wire?.releaseIdleContexts() ?? [] { send(release) }
            lastPing.watches += 1
            if isResting {
                rest.watches -= 1
                return watch()
            }
            let isSendingOn = progress.ofWatch.look(unsentBytes: channel.unsentBytes)
            if channel.receivedBytes != receivedBytes || isSendingOn {
                receivedBytes = channel.receivedBytes
                silence.ofBytes = 0
                noteArrival()
            }
            let time = settings.pingAfter * min(silence.ofBytes, silence.ofMessages)
            if time >= settings.closeAfter + link.allowance {
                return breakOff("The other side of the uplink has been silent for \(time.milliseconds / 1000) s.")
            }
            // A ping is also sent while a long message arrives: the other side receives nothing in the meantime, and
            // must know that this side is alive.
            // Without one for a minute, the clocks would not be compared.
            if silence.ofMessages > 0 || lastPing.watches >= 4 { ping() }
            silence.ofMessages += 1
            silence.ofBytes += 1
            watch()
        }
    }

    private var isResting: Bool {
        rest.watches > 0 && rest.receivedBytes == channel.receivedBytes && questions.isEmpty && lastPing.number > 0
            && lastPing.watches < Self.watchesPerClockCheck
    }

    func ping() {
        rest.watches = 0
        lastPing = (lastPing.number + 1, clock.wall, 0)
        attention.pinged(at: clock.now)
        link.probed(at: clock.elapsed)
        confirmedBytes.byPong = givenBytes
        send(ChannelMessage(.ping, number: lastPing.number))
    }

    private func compareClocks(_ pong: ChannelMessage) {
        var reader = ByteReader(pong.body)
        guard pong.number == lastPing.number, let time = reader.integer(Int64.self) else { return }
        let told = Timestamp(milliseconds: time)
        if let sample = ClockSample(asked: lastPing.sentAt, told: told, heard: clock.wall) { clockSample = sample }
    }

    private func breakOff(_ message: String) {
        channel.close()
        end(PeerLinkError(.broken, message))
    }

    /// Ends the session. The last `unsentBytes` of the bytes given to the channel were certainly not sent, so a request
    /// that ends among them did not arrive.
    private func end(_ error: PeerLinkError?, unsentBytes: Int = 0) {
        guard isOpen else { return }
        isOpen = false
        channel.onMessage = nil
        channel.onClose = nil
        let reason = error?.message ?? "The uplink was closed."
        let sent = givenBytes - unsentBytes
        for number in questions.keys.sorted() {
            guard let end = questions[number]?.end else { continue }
            answer(number, .failure(PeerLinkError(.broken, reason, mayHaveArrived: end <= sent)))
        }
        let multiplexer = multiplexer
        self.multiplexer = nil
        multiplexer?.sessionEnded(reason)
        let onEnd = onEnd
        self.onEnd = nil
        onEnd?(error)
    }
}
