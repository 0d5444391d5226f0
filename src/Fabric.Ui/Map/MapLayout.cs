using System.Collections.Immutable;
using Fabric.Ui.State;

namespace Fabric.Ui.Map;

/// <summary>The positions of the map's boxes and pods, in SVG units. Each box shows a group: the pods of one node or namespace.</summary>
/// <remarks>
/// In a small cluster all groups are expanded, with space for lines between them. In a large one they are collapsed, and only the selected group is expanded
/// above the others.
/// </remarks>
public sealed class MapLayout
{
    public const int Width = 960;

    private const int MaxExpandedPods = 150;
    private const int MaxExpandedGroups = 12;

    /// <summary>The limit of pods drawn in one box. The others can be found by searching.</summary>
    private const int MaxPods = 400;

    private const int Gap = 12;
    private const int HeaderHeight = 30;
    private const int RowHeight = 22;
    private const int BoxWidth = 226;
    private const int CollapsedWidth = 110;
    private const int CollapsedHeight = 42;

    private readonly ImmutableArray<Box>.Builder _boxes = ImmutableArray.CreateBuilder<Box>();
    private readonly Dictionary<string, Anchor> _anchors = new(StringComparer.Ordinal);

    private MapLayout(ImmutableArray<MapGroup> groups, Selection? expanded)
    {
        ShowsAllPods = groups.Length <= MaxExpandedGroups && groups.Sum(g => g.Pods.Length) <= MaxExpandedPods;
        if (ShowsAllPods)
            LayOutExpanded(groups);
        else
            LayOutCollapsed(groups, groups.FirstOrDefault(IsSelected));

        bool IsSelected(MapGroup g) => g.Id == expanded || expanded is { Kind: Selection.Pod } && g.Pods.Any(p => p.Name == expanded.Name);
    }

    /// <param name="Chips">The pods drawn in the box; <c>default</c> if it is collapsed.</param>
    public sealed record Box(MapGroup Group, int X, int Y, int Width, int Height, ImmutableArray<Chip> Chips)
    {
        public bool IsExpanded => !Chips.IsDefault;
    }

    /// <summary>A pod's labeled rectangle inside a box.</summary>
    public sealed record Chip(MapPod Pod, int X, int Y, int Width);

    /// <summary>The points at which lines attach to a pod: the left and right edges of its box, at the pod's height.</summary>
    public readonly record struct Anchor(string Name, int Left, int Right, int Y);

    /// <summary>Whether all pods are shown.</summary>
    public bool ShowsAllPods { get; }

    public int Height { get; private set; } = Gap;

    public ImmutableArray<Box> Boxes => _boxes.ToImmutable();

    /// <param name="expanded">The selected group or pod, whose box is always expanded.</param>
    public static MapLayout Of(ImmutableArray<MapGroup> groups, Selection? expanded) => new(groups, expanded);

    /// <summary>The anchors of two pods, or of their collapsed groups; null if they coincide or a pod is not on the map.</summary>
    public (Anchor From, Anchor To)? FindAnchors(string source, string target) =>
        _anchors.TryGetValue(source, out var from) && _anchors.TryGetValue(target, out var to) && from.Name != to.Name ? (from, to) : null;

    private void LayOutExpanded(ImmutableArray<MapGroup> groups)
    {
        const int Columns = 3;
        const int ColumnGap = (Width - Columns * BoxWidth) / (Columns - 1) - 20;
        foreach (var row in groups.Chunk(Columns))
        {
            var height = HeaderHeight + Math.Max(1, row.Max(g => g.Pods.Length)) * RowHeight + 6;
            foreach (var (i, group) in row.Index())
                AddExpandedBox(group, i * (BoxWidth + ColumnGap), Height, BoxWidth, height, 1);
            Height += height + 3 * Gap;
        }
    }

    private void LayOutCollapsed(ImmutableArray<MapGroup> groups, MapGroup? expanded)
    {
        if (expanded is not null)
        {
            const int Columns = 4;
            var rows = (Math.Min(expanded.Pods.Length, MaxPods) + Columns - 1) / Columns;
            AddExpandedBox(expanded, 0, Height, Width, HeaderHeight + Math.Max(1, rows) * RowHeight + 6, Columns);
            Height = _boxes[^1].Y + _boxes[^1].Height + 2 * Gap;
        }
        const int BoxesPerRow = Width / CollapsedWidth;
        foreach (var row in groups.Where(g => g != expanded).Chunk(BoxesPerRow))
        {
            foreach (var (i, group) in row.Index())
            {
                var box = new Box(group, i * (Width + Gap) / BoxesPerRow, Height, (Width + Gap) / BoxesPerRow - Gap, CollapsedHeight, default);
                _boxes.Add(box);
                foreach (var pod in group.Pods)
                    _anchors[pod.Name] = new Anchor($"{group.Id}", box.X, box.X + box.Width, box.Y + CollapsedHeight / 2);
            }
            Height += CollapsedHeight + Gap;
        }
    }

    private void AddExpandedBox(MapGroup group, int x, int y, int width, int height, int columns)
    {
        var shown = group.Pods.Take(MaxPods).ToArray();
        var rows = (shown.Length + columns - 1) / columns;
        var chips = ImmutableArray.CreateBuilder<Chip>();
        foreach (var (i, pod) in shown.Index())
        {
            var chip = new Chip(pod, x + 6 + i / rows * ((width - 6) / columns), y + HeaderHeight + i % rows * RowHeight, (width - 6) / columns - 6);
            chips.Add(chip);
            _anchors[pod.Name] = columns == 1 ? new Anchor(pod.Name, x, x + width, chip.Y + RowHeight / 2 - 1)
                : new Anchor(pod.Name, chip.X, chip.X + chip.Width, chip.Y + RowHeight / 2 - 1);
        }
        _boxes.Add(new Box(group, x, y, width, height, chips.ToImmutable()));
    }
}
