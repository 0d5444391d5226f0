using Fabric.Egress;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class EgressEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.egress"] = Egress(),
        ["egress-changed-1"] = Egress(),
        ["egress-changed-1.batch"] = Egress().WithCauses(
            [new("EgressAddress billing changed", new EgressNumber(7), ["default/web-0"]), new("Pod default/db-0 changed", null, ["default/db-0"])]),
        ["egress-changed-1.predecessor"] = Egress() with
        {
            Pods =
                [new PodEgress(new PodRef("default", "db-0", "88bb"), null) { Predecessor = new(new PodRef("default", "db-0", "77aa"), new EgressNumber(7)) }],
        },
    };

    private static EgressChanged Egress() => new("EgressAddress billing changed",
        [
            new EgressPath(new EgressNumber(7), "billing",
                [new EgressIpAssignment(IpAddress.Parse("192.0.2.7"), new NodeName("node-b")), new EgressIpAssignment(IpAddress.Parse("2001:db8::7"), null)]),
        ],
        [new EgressNumber(8)],
        [new PodEgress(new PodRef("default", "web-0", "5d1e"), new EgressNumber(7)), new PodEgress(new PodRef("default", "db-0", "77aa"), null)],
        ["default/old"])
    {
        Services = [IpAddress.Parse("192.0.2.80")], Source = EgressChanged.Stream(OwnNode), SequenceNr = 3,
    };
}
