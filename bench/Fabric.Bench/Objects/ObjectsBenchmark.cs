namespace Fabric.Bench;

/// <summary>Whether the cost of a burst of changes is linear in the number of objects, for each kind of object.</summary>
internal static class ObjectsBenchmark
{
    /// <summary>The factor by which the cost of an object may be higher in the large burst.</summary>
    private const double Tolerance = 1.2;

    private static readonly string[] s_operations = ["create", "change", "delete"];

    /// <param name="names">The kinds to run; null for all.</param>
    /// <param name="counts">The numbers of objects in the small and the large burst.</param>
    public static Task RunAsync(Results results, string[]? names, int[] counts)
    {
        if (names?.Except(ObjectKind.All.Select(kind => kind.Name)).FirstOrDefault() is { } unknown)
            throw new ArgumentException($"there is no kind {unknown}: choose from {string.Join(", ", ObjectKind.All.Select(kind => kind.Name))}");
        foreach (var kind in ObjectKind.All.Where(kind => names?.Contains(kind.Name) != false))
        {
            var large = Math.Min(counts[^1], kind.MaxCount);
            var small = counts[0] * large / counts[^1];
            // The first run compiles the code.
            Run(kind, small);
            foreach (var (operation, few, many) in s_operations.Zip(Run(kind, small), Run(kind, large)))
            {
                var what = $"{kind.Name}: {operation} {large:n0} against {small:n0}";
                results.Add(new ResultRow($"{what}, processor", "s", many.ProcessorTime.TotalSeconds, null, few.ProcessorTime.TotalSeconds, "",
                    Tolerance * large / small));
                results.Add(new ResultRow($"{what}, lag", "s", many.Lag.TotalSeconds, null, few.Lag.TotalSeconds, "", null));
                Results.Progress($"  {many.StoreCommits:n0} commits to the store, {many.NodeEvents:n0} events in the node's journal");
            }
        }
        return Task.CompletedTask;
    }

    private static BurstCost[] Run(ObjectKind kind, int count)
    {
        var node = new BurstNode(kind.NeedsBgp);
        kind.Prepare(node, count);
        node.Settle(() => true);
        return
        [
            node.Measure(count, i => kind.Put(node, i, count, version: 0), () => kind.IsInEffect(node, count, version: 0)),
            node.Measure(count, i => kind.Put(node, i, count, version: 1), () => kind.IsInEffect(node, count, version: 1)),
            node.Measure(count, i => kind.Delete(node, i), () => kind.IsGone(node, count)),
        ];
    }
}
