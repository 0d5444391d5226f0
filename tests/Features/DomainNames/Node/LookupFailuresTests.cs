using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Messages;

namespace Fabric.Node.Tests;

[Trait("Feature", "domain-names")]
public sealed class LookupFailuresTests
{
    [Theory]
    [InlineData(null)]
    [InlineData("NXDOMAIN")]
    [InlineData("SERVFAIL")]
    public void Of_a_search_list_only_the_final_result_counts(string? error)
    {
        var (failures, now) = (new LookupFailures(), DateTimeOffset.UnixEpoch);
        var query = new ConnectionTuple(IpAddress.Parse("10.244.1.5"), IpAddress.Parse("10.96.0.10"), PortRange.Udp, 53);
        failures.Add(query, "api.example.org.shop.svc.cluster.local", "NXDOMAIN", now);
        failures.Add(query, "api.example.org.cluster.local", "NXDOMAIN", now);
        Assert.Empty(failures.TakeConfirmed(now.AddSeconds(1)));

        failures.Add(query, "api.example.org", error, now.AddSeconds(1));

        Assert.Equal(error is null ? [] : [new LookupFailure(query, new FailedLookup("api.example.org", error), now, 1)],
            failures.TakeConfirmed(now.AddSeconds(3)));
    }
}
