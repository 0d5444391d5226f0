using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>An endpoint for as long as a client's connections may lead to it, and arrive with the same source.</summary>
internal sealed record ServingEndpoint(EndpointPeriod Endpoint, Period Period, SeenSource Source);

/// <summary>Applies <see cref="ServiceRouting"/> to endpoints that change over time.</summary>
internal static class ServingEndpoints
{
    /// <param name="route">Routes a connection among the endpoints of one moment.</param>
    /// <returns>The ready endpoints first.</returns>
    public static List<ServingEndpoint> During(Period period, List<EndpointPeriod> endpoints, Func<List<EndpointPeriod>, ServiceRoute<EndpointPeriod>> route)
    {
        var usable = endpoints.FindAll(e => e.State != EndpointState.Unready && e.Period.Overlaps(period));
        var starts = usable.ToLookup(e => e.Period.Intersect(period).From);
        var moments = usable.SelectMany(e => new[] { e.Period.From, e.Period.To }).Where(time => period.Contains(time)).Append(period.From).Distinct().Order();
        var (current, ended) = (new List<EndpointPeriod>(), new List<ServingEndpoint>());
        var open = new Dictionary<(IpAddress, PortRecord?, EndpointState, SeenSource), ServingEndpoint>();
        foreach (var moment in moments.Where(time => time < period.To))
        {
            current.RemoveAll(e => e.Period.To <= moment);
            current.AddRange(starts[moment]);
            var before = open;
            open = [];
            foreach (var (endpoint, source) in route(current).Targets)
            {
                // A change of its hints alone does not interrupt an endpoint that is still chosen.
                var key = (endpoint.Address, endpoint.Port, endpoint.State, source);
                if (!open.ContainsKey(key))
                    open[key] = before.Remove(key, out var continued) ? continued : new ServingEndpoint(endpoint, period with { From = moment }, source);
            }
            ended.AddRange(before.Values.Select(serving => serving with { Period = serving.Period with { To = moment } }));
        }
        var order = usable.Index().DistinctBy(entry => entry.Item).ToDictionary(entry => entry.Item, entry => entry.Index);
        return [.. ended.Concat(open.Values).OrderBy(serving => (serving.Endpoint.State, order[serving.Endpoint], serving.Period.From))];
    }
}
