using System.Globalization;
using Fabric.Messages;
using Microsoft.AspNetCore.Components;
using Microsoft.AspNetCore.Components.Routing;
using Microsoft.AspNetCore.WebUtilities;

namespace Fabric.Ui.State;

/// <summary>The selected moment and object, shared by all views. Both are stored in the URL, so a view can be shared as a link.</summary>
/// <remarks>
/// A scoped service, one per browser tab. Views reload on <see cref="Changed"/> (<see cref="View"/> does that for components). A view may keep its own query
/// parameters: <c>state["port"]</c> reads one, and <see cref="Set"/> writes them. <see cref="Link"/> builds the URL of another view at the same moment.
/// </remarks>
public sealed class ViewState : IDisposable
{
    public const string MomentParameter = "at";
    public const string SelectionParameter = "on";

    private readonly NavigationManager _navigation;
    private ParsedUrl? _parsed;

    public ViewState(NavigationManager navigation)
    {
        _navigation = navigation;
        navigation.LocationChanged += OnLocationChanged;
    }

    /// <summary>Raised on the Blazor circuit's synchronization context when the moment, the selection or a view's parameter changes.</summary>
    public event Action? Changed;

    /// <summary>The selected moment; null to follow the present.</summary>
    public DateTimeOffset? At => GetTime(MomentParameter);

    /// <summary>The selected moment as a bound for journal queries; null for the latest.</summary>
    public EventBound? Bound => At is { } at ? new EventBound(null, at) : null;

    public Selection? Selected => Selection.Parse(this[SelectionParameter]);

    /// <summary>A query parameter; null if it is absent.</summary>
    public string? this[string parameter] => ReadParameters().GetValueOrDefault(parameter);

    /// <summary>Parses a query parameter as a time; null if it is invalid, or so extreme that date arithmetic could overflow.</summary>
    public DateTimeOffset? GetTime(string parameter) => DateTimeOffset.TryParse(
        this[parameter], CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var moment)
        && moment.Year is >= 1970 and < 9999 ? moment : null;

    /// <summary>Selects a moment for all views; null selects the present.</summary>
    public void SelectMoment(DateTimeOffset? at) => Set((MomentParameter, at is { } time ? Rfc3339TimeConverter.Text(time) : null));

    public void Select(Selection? selection) => Set((SelectionParameter, selection?.ToString()));

    /// <summary>Sets query parameters; a null value removes one. Replaces the current browser history entry.</summary>
    public void Set(params (string Name, string? Value)[] parameters) =>
        _navigation.NavigateTo(_navigation.GetUriWithQueryParameters(parameters.ToDictionary(p => p.Name, p => (object?)p.Value)), replace: true);

    /// <summary>The URL of a view with the current moment and selection, unless the parameters override them.</summary>
    public string Link(string path, params (string Name, string? Value)[] parameters)
    {
        var all = new Dictionary<string, string?> { [MomentParameter] = this[MomentParameter], [SelectionParameter] = this[SelectionParameter] };
        foreach (var (name, value) in parameters)
            all[name] = value;
        return QueryHelpers.AddQueryString(path, all.Where(p => p.Value is not null));
    }

    /// <summary>The current URL with some parameters changed; a null value removes one.</summary>
    public string LinkWith(params (string Name, string? Value)[] parameters) =>
        _navigation.ToBaseRelativePath(_navigation.GetUriWithQueryParameters(parameters.ToDictionary(p => p.Name, p => (object?)p.Value)));

    public void Dispose() => _navigation.LocationChanged -= OnLocationChanged;

    private void OnLocationChanged(object? sender, LocationChangedEventArgs e) => Changed?.Invoke();

    /// <summary>Checks the URL on each read, because the router opens a new page before <see cref="OnLocationChanged"/> is called.</summary>
    private Dictionary<string, string> ReadParameters()
    {
        var (url, parsed) = (_navigation.Uri, _parsed);
        if (parsed?.Url != url)
        {
            _parsed = parsed = new ParsedUrl(url,
                QueryHelpers.ParseQuery(new Uri(url).Query).ToDictionary(q => q.Key, q => q.Value.ToString(), StringComparer.Ordinal));
        }
        return parsed.Parameters;
    }

    private sealed record ParsedUrl(string Url, Dictionary<string, string> Parameters);
}
