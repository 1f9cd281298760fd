/// The faults that can happen in a world. The raw value is the name on the command line.
public enum FaultKind: String, CaseIterable, Sendable {
    /// Datagrams are lost, in the whole network or at one machine.
    case loss
    /// Datagrams take longer, and the delay varies more.
    case delay
    /// Datagrams arrive twice.
    case duplicate
    /// Datagrams arrive out of order.
    case reorder
    /// Two groups of machines cannot reach each other.
    case partition
    /// One group cannot reach the other one, but receives its messages.
    case oneWay = "one-way"
    /// Machines are suspended for a while, as after SIGSTOP.
    case pause
    /// Machines get the processor only for moments.
    case starve
    /// Machines need milliseconds for each turn.
    case slow
    /// Processes end at once and are started again later; unsynchronised bytes are lost.
    case crash
    /// Processes leave and stop in an orderly way, and are started again later.
    case leave
    /// Clocks jump, and run too fast or too slow.
    case skew
    /// Disks are full, fail or stall.
    case disk
    /// A machine is started again at another address, unless other machines have its address in their configuration.
    case move
    /// Certificates are replaced by new ones.
    case renew
    /// A certificate expires before it is renewed.
    case expire
    /// A certificate is revoked; its machine gets another one later.
    case revoke
    /// Connections of peers go silent, and neither end is notified.
    case halfOpen = "half-open"
    /// Machines accept requests of peers, but answer none.
    case mute
    /// An outsider sends garbage and repeats old datagrams, complete or damaged, with forged source addresses.
    case forge
    /// Clocks jump ahead by 30 hours, and back again.
    case leap
    /// A machine's certificate is replaced, expires and is revoked several times within seconds.
    case rush
    /// Another certificate authority replaces the current one, machine by machine.
    case roots
    /// The key ring gets a new key, machine by machine.
    case keys
    /// A member with a valid certificate lies: it suspects all others, makes statements about edges whose uplinks it
    /// does not hold, reports all others as dead, and claims accounts that its certificate does not cover.
    /// In a world with tunnels, a relay alters, replays, swallows or misroutes them.
    case lie

    /// Kinds that make sense only in worlds where nodes do nothing but take part in membership: with a clock that is 30
    /// hours ahead, events would expire correctly.
    public static let ofMembership: Set<FaultKind> = [.leap, .rush, .roots, .keys, .lie]
    /// The other kinds, in order.
    public static let ofEveryWorkload = allCases.filter { !ofMembership.contains($0) }
}
