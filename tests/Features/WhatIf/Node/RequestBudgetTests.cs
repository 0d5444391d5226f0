using Fabric.Messages;
using Fabric.WhatIf;
using Fabric.WhatIf.Agent;

namespace Fabric.Node.Tests.WhatIf;

[Trait("Feature", "what-if")]
public sealed class RequestBudgetTests
{
    [Theory]
    [InlineData(500, 20_000, 0)]
    [InlineData(1000, 20_000, 2 * 19_000)]
    [InlineData(0, 150_000, 2 * 50_000)]
    public async Task Busy_nodes_get_what_the_others_leave(int usual, int busy, int omitted)
    {
        NodeName[] nodes = [.. Enumerable.Range(0, 200).Select(number => new NodeName($"node-{number}"))];
        var request = new RecordedRequest(null!, default, default);

        var answers = await RequestBudget.ReadAsync(nodes, (node, limit) =>
        {
            var count = Array.IndexOf(nodes, node) < 2 ? busy : usual;
            return Task.FromResult(
                new NodeRequests(node, default, [], [.. Enumerable.Repeat(request, Math.Min(count, limit))], [], Math.Max(0, count - limit)));
        });

        Assert.Equal(omitted, answers.Values.Sum(answer => answer.Omitted));
        Assert.InRange(answers.Values.Sum(answer => answer.Requests.Length), 1, RequestBudget.MaxRequests);
    }
}
