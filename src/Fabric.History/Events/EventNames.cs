using Fabric.Actors;

namespace Fabric.History;

/// <summary>Finds events by name, also where a journal has them in a form of the first releases, which had fewer names.</summary>
public static class EventNames
{
    /// <summary>An event's name, that of the form which it had, and what tells it apart there.</summary>
    private static readonly (string Name, string Form, string Mark)[] s_forms =
    [
        ("link-repaired", "attachment-ready", "\"linkRepairs\":"),
        ("mac-changed", "attachment-ready", "\"newMac\":"),
        ("addresses-leased", "attachment-ready", "\"lease\":"),
        ("place-changed", "attachment-ready", "\"userBridge\":"),
        ("chains-changed", "attachment-ready", "\"chains\":"),
        ("mtu-changed", "attachment-ready", "\"newMtuBytes\":"),
        .. new[]
        {
            "policies-changed", "egress-changed", "routing-changed", "bgp-session-changed", "bgp-routes-changed", "agent-joined", "agent-unreachable",
            "agent-reachable", "agent-gone", "encryption-changed", "encryption-interrupted",
        }.Select(name => (name, "cluster-event-observed", $"\"manifest\":\"{name}/1\"")),
    ];

    /// <summary>A name that once stood for more still finds all of that.</summary>
    public static EventCriterion Named(string name) => new EventCriterion.Any(
    [
        new EventCriterion.Named(name),
        .. s_forms.Where(f => f.Name == name).Select(f => new EventCriterion.All(new EventCriterion.Named(f.Form), new EventCriterion.Holds(f.Mark))),
        .. s_forms.Where(f => f.Form == name).Select(f => new EventCriterion.Named(f.Name)),
    ]);
}
