namespace Fabric.Ui.Traffic;

/// <summary>Divides a traffic graph's vertices into as many columns as fit a page, with clients left of their servers.</summary>
internal static class TrafficColumns
{
    public const int MaxColumns = 5;

    /// <summary>About as many boxes as fit a screen's height.</summary>
    private const int PreferredMaxRows = 9;

    public static List<List<TrafficVertex>> Of(IReadOnlyCollection<TrafficEdge> edges)
    {
        var columns = DepthsOf(edges).GroupBy(p => p.Value, p => p.Key).OrderBy(layer => layer.Key).Select(layer => layer.ToList()).ToList();
        while (columns.Count > MaxColumns)
        {
            var left = Enumerable.Range(0, columns.Count - 1).MinBy(index => columns[index].Count + columns[index + 1].Count);
            columns[left].AddRange(columns[left + 1]);
            columns.RemoveAt(left + 1);
        }
        while (columns.Count < MaxColumns && columns.MaxBy(column => column.Count) is { Count: > PreferredMaxRows } tallest)
        {
            var half = tallest.Count / 2;
            columns.Insert(columns.IndexOf(tallest) + 1, tallest[half..]);
            tallest.RemoveRange(half, tallest.Count - half);
        }
        return columns;
    }

    /// <summary>A vertex's depth is the length of the longest path from a client, ignoring edges that close a cycle.</summary>
    private static OrderedDictionary<TrafficVertex, int> DepthsOf(IReadOnlyCollection<TrafficEdge> edges)
    {
        var callers = edges.ToLookup(e => e.To, e => e.From);
        var (depths, visiting) = (new OrderedDictionary<TrafficVertex, int>(), new HashSet<TrafficVertex>());
        foreach (var vertex in edges.SelectMany(e => new[] { e.To, e.From }))
            DepthOf(vertex);
        return depths;

        int DepthOf(TrafficVertex vertex)
        {
            if (depths.TryGetValue(vertex, out var depth))
                return depth;
            return visiting.Add(vertex) ? depths[vertex] = callers[vertex].Select(DepthOf).DefaultIfEmpty(-1).Max() + 1 : -1;
        }
    }
}
